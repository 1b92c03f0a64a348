// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/entry/entry.hpp"
#include "core/partition/aborted_ranges.hpp"
#include "core/partition/hidden_offsets.hpp"
#include "core/partition/op.hpp"

namespace sluice::partition {

// A partition remembers this many producers without an open transaction, to ignore a late begin. The coordinator's sweep aborts a begin
// that comes later still.
inline constexpr std::size_t kClosedTransactionsMax = 4096;

// The Kafka transactions of one partition: each producer's newest one, and the aborted records. Equal logs give equal indexes. See
// docs/internals/transactions.md.
class TransactionIndex {
 public:
  struct Transaction {
    TransactionRef ref{};
    Op closed_by{};  // 0 while it is open
    // The rest is empty once it is closed.
    std::string transactional_id{};
    TimestampUs since{};
    std::optional<Offset> first_offset{};  // of its records

    [[nodiscard]] bool is_open() const { return closed_by == Op(0); }
    friend bool operator==(const Transaction&, const Transaction&) = default;
  };

  // These three apply committed entries. `batch` has flag::kTransactional.
  void begin(const BeginTransaction& op, const entry::EntryHeader& entry);
  void end(const EndTransaction& op, const entry::EntryHeader& entry);
  void add_batch(const entry::EntryHeader& batch);

  // Checks that a batch is transactional exactly if its producer has an open transaction in that epoch.
  // Errors: partition.fenced, partition.transaction_state.
  [[nodiscard]] Result<void> check(entry::ProducerSequence batch) const;

  // True if the partition has never had a transaction.
  [[nodiscard]] bool empty() const { return by_producer_.empty() && aborted_ == AbortedRanges() && hidden_.stored().empty(); }
  [[nodiscard]] const Transaction* find(std::int64_t producer_id) const;
  [[nodiscard]] const std::map<std::int64_t, Transaction>& all() const { return by_producer_; }
  // Whether the producer has an open transaction with records.
  [[nodiscard]] bool has_open_records(std::int64_t producer_id) const;
  // The open transaction with the lowest record, or null.
  [[nodiscard]] const Transaction* oldest_open() const;
  // One past the newest end entry, or 0. Compaction removes the entry, but Kafka's consumers expect its offset.
  [[nodiscard]] Offset markers_end() const { return markers_end_; }
  [[nodiscard]] const AbortedRanges& aborted() const { return aborted_; }
  [[nodiscard]] AbortedRanges& aborted() { return aborted_; }
  [[nodiscard]] const HiddenOffsets& hidden() const { return hidden_; }
  [[nodiscard]] HiddenOffsets& hidden() { return hidden_; }

  void encode(ByteWriter& writer) const;
  [[nodiscard]] static Result<TransactionIndex> decode(ByteReader& reader);

  friend bool operator==(const TransactionIndex&, const TransactionIndex&) = default;

 private:
  // Replaces the producer's transaction. The records of the previous one are aborted up to `now`, unless it `commits`.
  void replace(Transaction next, bool commits, Offset now);
  // Returns false if the producer, the first offset or the closing op is already taken.
  bool insert(Transaction transaction);

  std::map<std::int64_t, Transaction> by_producer_;
  std::map<Offset, std::int64_t> open_by_offset_;
  std::map<Op, std::int64_t> closed_by_op_;
  AbortedRanges aborted_;
  HiddenOffsets hidden_;
  Offset markers_end_;
};

}  // namespace sluice::partition
