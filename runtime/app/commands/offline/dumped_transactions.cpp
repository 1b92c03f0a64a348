// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/offline/dumped_transactions.hpp"

#include <algorithm>
#include <iterator>
#include <variant>

#include "core/partition/op.hpp"

namespace sluice::app {

void DumpedTransactions::add(const entry::EntryView& entry) {
  const entry::EntryHeader& header = entry.header();
  if (std::exchange(last_op_, header.op).next() != header.op) {
    // The missing entries may have ended a transaction. Without its begin, a later end could not be told from its own.
    for (auto& [id, producer] : producers_) {
      if (!producer.has_begun) producer.first_offset.reset();
    }
  }
  if (header.has(entry::flag::kTransactional)) {
    std::optional<Offset>& first = producers_[header.producer().id].first_offset;
    if (first) return;
    first = header.base_offset;
    outcomes_[{header.producer().id, *first}] = Outcome::kUnknown;
    return;
  }
  if (header.kind != entry::EntryKind::kPartitionOp && header.kind != entry::EntryKind::kTransactionEnd) return;
  const auto op = partition::decode_op(entry.body());
  const partition::TransactionRef* transaction = op ? partition::transaction_of(*op) : nullptr;
  if (transaction == nullptr) return;

  Producer& producer = producers_[transaction->producer_id];
  const auto* end = std::get_if<partition::EndTransaction>(&*op);
  const bool ends_current = end != nullptr && producer.has_begun && transaction->number == producer.number;
  if (!ends_current && transaction->number <= producer.number) return;  // a late or repeated step
  if (end == nullptr && !producer.has_begun) {                          // keeps the records, because a new coordinator repeats the begin
    producer = {.number = transaction->number, .has_begun = true, .first_offset = producer.first_offset};
    return;
  }
  if (end != nullptr && producer.first_offset && (ends_current || !producer.has_begun)) {
    const auto at = outcomes_.find({transaction->producer_id, *producer.first_offset});
    at->second = end->commits ? Outcome::kCommitted : Outcome::kAborted;
    const bool follows_own = at != outcomes_.begin() && std::prev(at)->first.first == transaction->producer_id;
    if (follows_own && std::prev(at)->second == at->second) outcomes_.erase(at);
  }
  producer = {.number = transaction->number, .has_begun = end == nullptr};
}

bool DumpedTransactions::has_open_records() const {
  return std::ranges::any_of(producers_, [](const auto& item) { return item.second.first_offset.has_value(); });
}

DumpedTransactions::Outcome DumpedTransactions::outcome_of(const entry::EntryHeader& batch) const {
  if (!batch.has(entry::flag::kTransactional)) return Outcome::kCommitted;
  const auto after = outcomes_.upper_bound({batch.producer().id, batch.base_offset});
  const bool is_known = after != outcomes_.begin() && std::prev(after)->first.first == batch.producer().id;
  return is_known ? std::prev(after)->second : Outcome::kUnknown;
}

}  // namespace sluice::app
