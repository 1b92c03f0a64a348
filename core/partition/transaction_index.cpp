// SPDX-License-Identifier: Apache-2.0
#include "core/partition/transaction_index.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/partition/errc.hpp"

namespace sluice::partition {
namespace {

constexpr std::uint64_t kNoTransactionOffset = UINT64_MAX;

std::unexpected<Error> malformed_transactions() {
  return fail(Errc::kMalformed, "partition checkpoint: the list of transactions is corrupt or truncated");
}

}  // namespace

const TransactionIndex::Transaction* TransactionIndex::find(std::int64_t producer_id) const {
  const auto found = by_producer_.find(producer_id);
  return found == by_producer_.end() ? nullptr : &found->second;
}

bool TransactionIndex::has_open_records(std::int64_t producer_id) const {
  const Transaction* known = find(producer_id);
  return known != nullptr && known->first_offset;
}

const TransactionIndex::Transaction* TransactionIndex::oldest_open() const {
  return open_by_offset_.empty() ? nullptr : find(open_by_offset_.begin()->second);
}

Result<void> TransactionIndex::check(entry::ProducerSequence batch) const {
  const Transaction* known = find(batch.id);
  if (known != nullptr && batch.epoch < known->ref.epoch)
    return fail(Errc::kFenced, fmt::format("producer {} sent epoch {}, but is at {}", batch.id, batch.epoch, known->ref.epoch));
  const bool is_open = known != nullptr && known->is_open() && known->ref.epoch == batch.epoch;
  // Only the coordinator raises the epoch of a transactional producer.
  if (is_open == batch.is_transactional && (known == nullptr || batch.epoch == known->ref.epoch)) return {};
  return fail(Errc::kTransactionState, fmt::format("producer {} {}", batch.id,
                                                   is_open ? "sent an ordinary batch inside its transaction"
                                                           : "has no open transaction that includes this partition"));
}

void TransactionIndex::begin(const BeginTransaction& op, const entry::EntryHeader& entry) {
  if (const auto found = by_producer_.find(op.transaction.producer_id); found != by_producer_.end()) {
    TransactionRef& known = found->second.ref;
    if (known.number == op.transaction.number) known.epoch = std::max(known.epoch, op.transaction.epoch);  // a restore fences this way
    if (known.number >= op.transaction.number) return;
  }
  // The coordinator ends a transaction before it begins the next, so one that is still open came from a late begin.
  replace({.ref = op.transaction, .transactional_id = op.transactional_id, .since = entry.base_timestamp}, false, entry.base_offset);
}

void TransactionIndex::end(const EndTransaction& op, const entry::EntryHeader& entry) {
  markers_end_ = entry.next_offset;
  hidden_.add({entry.base_offset, entry.next_offset});
  const Transaction* known = find(op.transaction.producer_id);
  const bool is_current = known != nullptr && known->ref.number == op.transaction.number;
  if (known != nullptr && (is_current ? !known->is_open() : known->ref.number > op.transaction.number)) return;
  replace({.ref = op.transaction, .closed_by = entry.op}, is_current && op.commits, entry.base_offset);
  if (closed_by_op_.size() <= kClosedTransactionsMax) return;
  by_producer_.erase(closed_by_op_.begin()->second);
  closed_by_op_.erase(closed_by_op_.begin());
}

void TransactionIndex::add_batch(const entry::EntryHeader& batch) {
  const std::int64_t producer_id = batch.producer().id;
  const auto found = by_producer_.find(producer_id);
  // Admission prevents this, but no end would ever decide such a batch.
  if (found == by_producer_.end() || !found->second.is_open()) return aborted_.add({producer_id, {batch.base_offset, batch.next_offset}});
  hidden_.add_open(producer_id, {batch.base_offset, batch.next_offset});
  if (found->second.first_offset) return;
  found->second.first_offset = batch.base_offset;
  open_by_offset_.emplace(batch.base_offset, producer_id);
}

void TransactionIndex::replace(Transaction next, bool commits, Offset now) {
  if (const auto previous = by_producer_.extract(next.ref.producer_id)) {
    closed_by_op_.erase(previous.mapped().closed_by);
    if (const std::optional<Offset> first = previous.mapped().first_offset) {
      open_by_offset_.erase(*first);
      if (!commits) aborted_.add({next.ref.producer_id, {*first, now}});
      hidden_.decide(next.ref.producer_id, commits ? std::nullopt : first);
    }
  }
  insert(std::move(next));
}

bool TransactionIndex::insert(Transaction transaction) {
  const std::int64_t id = transaction.ref.producer_id;
  if (transaction.first_offset && !open_by_offset_.emplace(*transaction.first_offset, id).second) return false;
  if (!transaction.is_open() && !closed_by_op_.emplace(transaction.closed_by, id).second) return false;
  return by_producer_.emplace(id, std::move(transaction)).second;
}

void TransactionIndex::encode(ByteWriter& writer) const {
  writer.put(markers_end_.value());
  writer.put(narrow<std::uint32_t>(by_producer_.size()));
  for (const auto& [id, transaction] : by_producer_) {
    writer.put(id);
    writer.put(transaction.ref.epoch);
    writer.put(transaction.ref.number);
    writer.put(transaction.closed_by.value());
    if (!transaction.is_open()) continue;
    writer.put_sized(transaction.transactional_id);
    writer.put(transaction.since.value());
    writer.put(transaction.first_offset ? transaction.first_offset->value() : kNoTransactionOffset);
  }
  aborted_.encode(writer, hidden_.stored());
}

Result<TransactionIndex> TransactionIndex::decode(ByteReader& reader) {
  TransactionIndex index;
  index.markers_end_ = Offset(reader.get<std::uint64_t>().value_or(0));
  std::int64_t previous = -1;
  for (std::uint32_t left = reader.get<std::uint32_t>().value_or(0); left > 0; --left) {
    Transaction transaction{.ref = {.producer_id = reader.get<std::int64_t>().value_or(-1),
                                    .epoch = reader.get<std::int16_t>().value_or(-1),
                                    .number = reader.get<std::uint64_t>().value_or(0)},
                            .closed_by = Op(reader.get<std::uint64_t>().value_or(0))};
    if (transaction.is_open()) {
      transaction.transactional_id = as_text(reader.get_sized().value_or(Bytes()));
      transaction.since = TimestampUs(reader.get<std::int64_t>().value_or(0));
      if (const auto first = reader.get<std::uint64_t>(); first && *first != kNoTransactionOffset)
        transaction.first_offset = Offset(*first);
    }
    const bool ascends = transaction.ref.producer_id > std::exchange(previous, transaction.ref.producer_id);
    if (!ascends || transaction.ref.epoch < 0 || !index.insert(std::move(transaction))) return malformed_transactions();
  }
  std::vector<AbortedRange> stored_hidden;
  SLUICE_TRY(index.aborted_, AbortedRanges::decode(reader, stored_hidden));
  std::optional<HiddenOffsets> hidden = HiddenOffsets::from_stored(std::move(stored_hidden));
  if (!hidden) return malformed_transactions();
  index.hidden_ = *std::move(hidden);
  return index;
}

}  // namespace sluice::partition
