// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/admin/group_lag.hpp"

#include <set>

#include "core/partition/gaps.hpp"
#include "runtime/modules/kafka_api/groups/state/consumer_protocol.hpp"

namespace sluice::kafka_api {

std::optional<std::uint64_t> PartitionLag::records() const {
  if (log == nullptr || committed == nullptr) return std::nullopt;
  return log->records_between(std::max(Offset(static_cast<std::uint64_t>(committed->offset)), log->first_offset), log->next_offset);
}

std::uint64_t PartitionLag::expired() const {
  if (committed == nullptr) return 0;
  const Offset position(static_cast<std::uint64_t>(committed->offset));
  return committed->expired + (log != nullptr ? partition::count_outside_gaps(log->gaps, position, log->first_offset) : 0);
}

std::map<OffsetKey, PartitionLag> partition_lags(const GroupSnapshot& group, const TopicsByName& topics) {
  std::map<OffsetKey, PartitionLag> lags;
  const auto add = [&](const OffsetKey& key, std::optional<Incarnation> incarnation) -> PartitionLag* {
    const auto topic = topics.find(key.topic);
    const auto index = static_cast<std::size_t>(key.partition);
    if (topic == topics.end() || index >= topic->second.partitions.size()) return nullptr;
    if (incarnation && *incarnation != topic->second.incarnation) return nullptr;
    const client::PartitionInfo& partition = topic->second.partitions[index];
    PartitionLag& lag = lags[key];
    lag.log = partition.refused ? nullptr : &partition;
    return &lag;
  };
  for (const auto& [key, committed] : group.offsets) {
    if (committed.offset < 0) continue;  // clients commit -1 to remove an offset
    if (PartitionLag* lag = add(key, committed.incarnation)) lag->committed = &committed;
  }
  // A group without members has not seen the partitions that were added since it stopped.
  std::set<client::TopicName> read;
  for (const auto& [key, lag] : lags) read.insert(key.topic);
  for (const client::TopicName& name : read) {
    for (const client::PartitionInfo& partition : topics.at(name).partitions) {
      if (partition.is_added) add({name, narrow<std::int32_t>(partition.index.value())}, std::nullopt);
    }
  }
  for (const auto& [id, member] : group.membership.members) {
    for (const OffsetKey& key : assigned_partitions(group.membership.protocol_type, member)) {
      if (PartitionLag* lag = add(key, std::nullopt)) lag->member_id = &id;
    }
  }
  return lags;
}

}  // namespace sluice::kafka_api
