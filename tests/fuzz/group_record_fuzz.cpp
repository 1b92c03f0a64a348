// SPDX-License-Identifier: Apache-2.0
// A record of the coordinator that decodes must survive a round trip, and a table must run on it. The input is a key's size, the key and
// the value.
#include "runtime/modules/kafka_api/groups/state/consumer_protocol.hpp"
#include "runtime/modules/kafka_api/groups/transactions/transaction_table.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice;
  using namespace sluice::kafka_api;
  ByteReader in(Bytes(reinterpret_cast<const std::byte*>(data), size));
  const auto key = in.get_bytes(in.get<std::uint8_t>().value_or(0));
  LoadedCoordinator loaded;
  if (!key || !loaded.replay(Offset(0), *key, in.remaining() == 0 ? std::nullopt : in.get_bytes(in.remaining()))) return 0;
  for (const auto& [id, transaction] : loaded.transactions) {
    const GroupRecord record = transaction_record(id, &transaction.stored);
    LoadedCoordinator again;
    SLUICE_ASSERT(again.replay(Offset(0), record.key, *record.value).has_value(), "decodes");
    SLUICE_ASSERT(again.transactions.at(id).stored == transaction.stored, "round trip");
  }
  for (const auto& [id, group] : loaded.groups) {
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
  TransactionTable table(std::move(loaded), U128{}, {}, random, {});
  table.advance({.monotonic = std::chrono::days(100)});
  table.groups().expire_groups(TimestampUs(0));
  for (const TransactionStep& step : table.take_output().take_steps(Offset(100))) table.on_delivered(step).deliver();
  table.expire_ids(TimestampUs(0));
  static_cast<void>(table.take_output());
  return 0;
}
