// SPDX-License-Identifier: Apache-2.0
// Compares a group's offsets with the log. Pure.
#pragma once

#include "runtime/modules/kafka_api/groups/state/group_types.hpp"

namespace sluice::kafka_api {

using TopicsByName = std::map<client::TopicName, client::TopicInfo>;

struct PartitionLag {
  const client::PartitionInfo* log = nullptr;  // null if the partition is not served
  const CommittedOffset* committed = nullptr;  // null if the group has committed nothing
  const std::string* member_id = nullptr;      // null if the partition is not assigned

  // The records after the committed offset, if both ends are known.
  [[nodiscard]] std::optional<std::uint64_t> records() const;
  // The records that were deleted before the group committed them.
  [[nodiscard]] std::uint64_t expired() const;
};

// The existing partitions that the group has an offset or an assignment for. The result points into both arguments.
[[nodiscard]] std::map<OffsetKey, PartitionLag> partition_lags(const GroupSnapshot& group, const TopicsByName& topics);

}  // namespace sluice::kafka_api
