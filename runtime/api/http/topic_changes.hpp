// SPDX-License-Identifier: Apache-2.0
// What a change of a topic's partitions or options does to the records and connectors that it already has.
#pragma once

#include <string>
#include <vector>

#include "runtime/store/store.hpp"

namespace sluice::http {

inline constexpr const char* kMovedKeysWarning =
    "The topic is compacted and has added partitions, so a key that moved keeps its old value. Set `cleanup` to delete, or create a new "
    "topic.";

// Returns warnings for the operator. Fails with base.invalid_argument if the change would make a destination or the topic wrong.
// `allow_moved_keys` lets a topic both be compacted and have added partitions, as Kafka does.
[[nodiscard]] Result<std::vector<std::string>> review_topic_change(store::RecordReader& reader, const client::TopicInfo& topic,
                                                                   const client::TopicOptions& wanted, bool allow_moved_keys);

// Logs kMovedKeysWarning if it applies.
void log_moved_keys(const client::TopicInfo& topic);

// The records that a consumer group has not committed, over all partitions in which it has a position.
struct ConsumerLag {
  std::string group;
  std::uint64_t records = 0;
};
[[nodiscard]] std::vector<ConsumerLag> consumer_lags(const client::TopicInfo& topic);

}  // namespace sluice::http
