// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <sluice/context.hpp>
#include <sluice/mirror/row_change.hpp>
#include <sluice/mirror/upsert_order.hpp>

#include "connectors/lib/sql/order_store.hpp"
#include "connectors/lib/upserts/retries.hpp"

namespace sluice::sql {

// Keeps a retried dead letter from undoing a later record of its partition. It names the keys that a record touches, and UpsertOrder
// decides.
//
// A partition gets a note at its first rejection. Each transaction with records of that partition then locks the note, because another
// worker may run the retry. One thread at a time.
class RetryOrder {
 public:
  RetryOrder(const Context& context, std::string_view record_error) : context_(context), record_error_(record_error) {}

  // Call these two before a record is written, and before its values are checked. They throw RecordError to refuse a retry.
  // For a change event. Returns false if it might undo a later one.
  [[nodiscard]] bool admit_event(const Record& record, const mirror::RowChange& change);
  // For a plain row or a tombstone. Returns false if it must be skipped. `key` names the key's fields if `change.match` is empty.
  [[nodiscard]] bool admit_row(const Record& record, const mirror::RowChange& change, std::span<const std::string> key);
  // If false, the record needs neither call. It is always false outside TransactionLoop.
  [[nodiscard]] bool concerns(const Record& record) const { return tracks_writes_ || (batch_ != nullptr && record.is_redriven()); }

  // The rest is for TransactionLoop. Without a store, the order of every retry is unknown. `is_last_attempt` means that the transaction
  // has one record, which a fault rejects.
  void begin(OrderStore* store, const Batch& batch, bool is_last_attempt);
  [[nodiscard]] bool has_note() const { return has_note_; }
  void before_commit();
  // After a rollback: whether store_rejection must run in a new transaction.
  [[nodiscard]] bool has_rejection() const { return !last_attempt_.empty(); }
  void store_rejection(OrderStore& store);
  void end();

 private:
  using Change = mirror::UpsertOrder::Change;
  using Decision = mirror::UpsertOrder::Decision;

  struct Note {
    OrderedPartition partition;
    mirror::UpsertOrder order;
    std::string stored;
  };

  [[nodiscard]] Decision admit(const Record& record, Change change);
  [[nodiscard]] mirror::UpsertOrder& lock(const OrderedPartition& partition);
  void save_notes();

  const Context& context_;
  const std::string record_error_;

  // The state of one transaction.
  OrderStore* store_ = nullptr;
  OrderedPartition partition_;
  const Batch* batch_ = nullptr;
  upserts::RecordPositions positions_;
  bool has_note_ = false;
  bool is_last_attempt_ = false;
  bool tracks_writes_ = false;
  std::map<std::string, Note> locked_;  // by the partition's name
  std::vector<Change> last_attempt_;
  std::set<std::string> unordered_;  // the tables that need a warning
};

// `abi` is a batch or the origin of a dead letter.
[[nodiscard]] OrderedPartition ordered_partition(const auto& abi) {
  return {.topic = std::string(view(abi.stream)).append("/").append(view(abi.topic)), .number = abi.partition};
}

}  // namespace sluice::sql
