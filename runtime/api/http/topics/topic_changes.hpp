// SPDX-License-Identifier: Apache-2.0
// What a change of a topic's partitions or options does to the records and connectors that it already has.
#pragma once

#include <string>
#include <vector>

#include "runtime/store/store.hpp"

namespace sluice::http {

// Returns warnings for the operator. Fails with base.invalid_argument if the change would make a destination or the topic wrong.
[[nodiscard]] Result<std::vector<std::string>> review_topic_change(store::RecordReader& reader, const client::TopicInfo& topic,
                                                                   const client::TopicOptions& wanted);

// The part of review_topic_change() that refuses to compact a topic whose keys may have moved to other partitions.
[[nodiscard]] Result<void> check_compaction_may_start(const client::TopicInfo& topic, const client::TopicOptions& wanted);

// The records that a consumer group has not committed, over all partitions in which it has a position.
struct ConsumerLag {
  std::string group;
  std::uint64_t records = 0;
};
[[nodiscard]] std::vector<ConsumerLag> consumer_lags(const client::TopicInfo& topic);

}  // namespace sluice::http
