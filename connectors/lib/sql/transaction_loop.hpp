// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <exception>
#include <functional>
#include <optional>

#include <sluice/blocks/batch.hpp>
#include <sluice/mirror/store.hpp>
#include <sluice/sink.hpp>

#include "connectors/lib/sql/retry_order.hpp"

namespace sluice::sql {

// Commits records or row blocks together with their offset, and skips those that the database already has. If the database rejects a
// batch, halves it until the bad record is alone. A subclass runs the statements; in a direct load, its transactions are savepoints.
// One thread at a time.
class TransactionLoop {
 public:
  TransactionLoop(const TransactionLoop&) = delete;
  TransactionLoop& operator=(const TransactionLoop&) = delete;
  virtual ~TransactionLoop() = default;

  void write_records(const Batch& batch, WriteResult& result);
  // Takes the leading blocks of plain rows. It assigns no blame: after a fault, the rows come again as records.
  void write_plain_blocks(const BlockBatch& batch, BlockResult& result);

 protected:
  struct Attempt {
    bool is_first = true;  // no transaction of the batch has failed
    bool is_last = false;  // a fault rejects the transaction's only record
    bool has_blocks = false;
  };

  // `record_error` is the code of a rejected record.
  TransactionLoop(const Context& context, std::string_view record_error, bool is_load)
      : host_(context), record_error_(record_error), is_load_(is_load), order_(context, record_error) {}

  // Writes the records [begin, end) in one transaction. Returns the error if one of them is at fault.
  [[nodiscard]] virtual std::optional<Outcome> write_range(const Batch& batch, std::uint32_t begin, std::uint32_t end, bool first_attempt);
  // Applies the leading blocks of plain rows that follow `progress`, and advances it. Returns the number of rows.
  std::uint64_t apply_plain_blocks(const BlockBatch& batch, mirror::Progress& progress);
  // Calls `write` again after each RepeatTransaction.
  void repeat_after_ddl(const std::function<void()>& write) const;
  [[nodiscard]] static bool has_plain_rows(const BlockRows& rows);
  [[nodiscard]] RetryOrder& retry_order() { return order_; }
  [[noreturn]] static void refuse_lost_transaction(const std::string& cause);

 private:
  // Advances the progress, and returns the number of rows that it has written.
  using Work = std::function<std::uint64_t(mirror::Progress&)>;

  // Also locks the partition's offset.
  [[nodiscard]] virtual mirror::Progress begin_transaction(const Batch& batch) = 0;
  // Valid until the transaction ends. Null if the sink's rows have no key, or if it cannot store notes.
  [[nodiscard]] virtual OrderStore* order_store(const Batch& batch) = 0;
  // Writes or buffers the record at `index`, and returns the index of the next one, up to `end`.
  [[nodiscard]] virtual std::uint32_t apply_record(const Batch& batch, std::uint32_t index, std::uint32_t end, AppliedChanges& applied,
                                                   const Attempt& attempt) = 0;
  // Returns the number of the block's leading rows that it has written or buffered.
  [[nodiscard]] virtual std::uint32_t apply_block(const BlockBatch& batch, std::uint32_t index) = 0;
  virtual void flush_rows() {}
  virtual void commit_transaction(const Batch& batch, const mirror::Progress& progress, std::uint64_t rows) = 0;
  // Returns nothing unless one of the transaction's rows has caused the error.
  [[nodiscard]] virtual std::optional<Outcome> row_fault(const OutcomeError& error, const Attempt& attempt) = 0;
  virtual void roll_back(const Attempt& attempt) = 0;
  // Runs when any other error ends the transaction, even if that has not begun. It may throw another error.
  virtual void abandon(const std::exception& error) = 0;

  [[nodiscard]] std::optional<Outcome> transact(const Batch& batch, const Attempt& attempt, const Work& work);
  [[nodiscard]] std::optional<Outcome> try_commit(const Batch& batch, const Attempt& attempt, const Work& work);
  void store_rejection(const Batch& batch);

  const Context& host_;
  const std::string record_error_;
  const bool is_load_;
  RetryOrder order_;
};

}  // namespace sluice::sql
