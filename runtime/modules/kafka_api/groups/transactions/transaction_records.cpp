// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/transactions/transaction_records.hpp"

#include <utility>

#include "runtime/modules/kafka_api/groups/state/record_fields.hpp"

namespace sluice::kafka_api {
namespace {

StoredTransaction read_stored_transaction(GroupFieldReader& in) {
  StoredTransaction out{.cluster_id = {in.number<std::uint64_t>(), in.number<std::uint64_t>()},
                        .producer = {in.number<std::int64_t>(), in.number<std::int16_t>()},
                        .previous = {in.number<std::int64_t>(), in.number<std::int16_t>()},
                        .scope = read_scope(in),
                        .timeout = std::chrono::milliseconds(in.number<std::uint32_t>()),
                        .state = static_cast<TransactionState>(in.at_most(std::to_underlying(TransactionState::kCompleteAbort))),
                        .number = in.number<std::uint64_t>(),
                        .started_at = TimestampUs(in.number<std::int64_t>()),
                        .updated_at = TimestampUs(in.number<std::int64_t>())};
  in.list([&] {
    OffsetKey key = read_offset_key(in);
    out.partitions.emplace(std::move(key), client::PartitionRef{GroupId(in.number<std::uint64_t>())});
  });
  in.list([&] {
    GroupOffsets& offsets = out.offsets[in.text()];
    in.list([&] {
      OffsetKey key = read_offset_key(in);
      offsets.emplace(std::move(key), read_committed_offset(in));
    });
  });
  in.require(out.producer.id >= 0 && out.producer.epoch >= 0 && out.started_at >= TimestampUs(0));
  in.require(out.state != TransactionState::kOngoing || out.producer.epoch < INT16_MAX);
  return out;
}

}  // namespace

GroupRecord transaction_record(std::string_view transactional_id, const StoredTransaction* transaction) {
  GroupRecord record{.key = group_record_key(GroupRecordKind::kTransaction, transactional_id)};
  if (transaction == nullptr) return record;
  ByteWriter out(record.value.emplace());
  out.put(kGroupValueVersion);
  out.put(transaction->cluster_id);
  for (const ProducerIdentity& producer : {transaction->producer, transaction->previous}) {
    out.put(producer.id);
    out.put(producer.epoch);
  }
  write_scope(out, transaction->scope);
  out.put(narrow<std::uint32_t>(transaction->timeout.count()));
  out.put(std::to_underlying(transaction->state));
  out.put(transaction->number);
  out.put(transaction->started_at.value());
  out.put(transaction->updated_at.value());
  out.put(narrow<std::uint32_t>(transaction->partitions.size()));
  for (const auto& [key, partition] : transaction->partitions) {
    write_offset_key(out, key);
    out.put(partition.group.value());
  }
  out.put(narrow<std::uint32_t>(transaction->offsets.size()));
  for (const auto& [group, offsets] : transaction->offsets) {
    out.put_sized(group);
    out.put(narrow<std::uint32_t>(offsets.size()));
    for (const auto& [key, offset] : offsets) {
      write_offset_key(out, key);
      write_committed_offset(out, offset);
    }
  }
  return record;
}

Result<void> LoadedCoordinator::replay(Offset offset, Bytes key, std::optional<Bytes> value) {
  GroupFieldReader in(key);
  if (in.number<std::uint8_t>() != std::to_underlying(GroupRecordKind::kTransaction)) return replay_group_record(key, value, groups);
  std::string id = in.text();
  if (!in.finished() || id.empty()) return fail(sluice::Errc::kDecode, "a transaction record has a malformed key");
  if (!value) {
    transactions.erase(id);
    return {};
  }
  SLUICE_TRY(StoredTransaction stored, read_group_value(*value, read_stored_transaction));
  transactions.insert_or_assign(std::move(id), LoadedTransaction{std::move(stored), offset});
  return {};
}

}  // namespace sluice::kafka_api
