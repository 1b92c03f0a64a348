// SPDX-License-Identifier: Apache-2.0
// A group record that decodes must survive a round trip, and a table must run on it. The input is a key's size, the key and the value.
#include "runtime/modules/kafka_api/groups/state/consumer_protocol.hpp"
#include "runtime/modules/kafka_api/groups/state/group_table.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice;
  using namespace sluice::kafka_api;
  ByteReader in(Bytes(reinterpret_cast<const std::byte*>(data), size));
  const auto key = in.get_bytes(in.get<std::uint8_t>().value_or(0));
  GroupSnapshots groups;
  if (!key || !replay_group_record(*key, in.remaining() == 0 ? std::nullopt : in.get_bytes(in.remaining()), groups)) return 0;
  for (const auto& [id, group] : groups) {
    std::vector<GroupRecord> records{membership_record(id, &group.membership)};
    for (const auto& [partition, offset] : group.offsets) records.push_back(offset_record(id, partition, &offset));
    GroupSnapshots again;
    for (const GroupRecord& record : records) SLUICE_ASSERT(replay_group_record(record.key, *record.value, again).has_value(), "decodes");
    SLUICE_ASSERT(again.at(id).membership == group.membership && again.at(id).offsets == group.offsets, "round trip");
    for (const auto& [member_id, member] : group.membership.members) {
      static_cast<void>(subscribed_topics(kConsumerProtocolType, member));
      static_cast<void>(assigned_partitions(kConsumerProtocolType, member));
    }
  }
  SeededRandom random(1);
  GroupTable table(std::move(groups), {}, random, {});
  table.advance({.monotonic = std::chrono::hours(1)});
  table.expire_groups(TimestampUs(0));
  static_cast<void>(table.take_output());
  return 0;
}
