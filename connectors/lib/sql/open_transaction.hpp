// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>

#include <sluice/blocks/batch.hpp>
#include <sluice/context.hpp>

namespace sluice::sql {

using PartitionId = std::tuple<std::string, std::string, std::uint32_t>;

[[nodiscard]] inline PartitionId partition_of(const Batch& batch) {
  return {std::string(batch.stream()), std::string(batch.topic()), batch.partition()};
}

// Lets consecutive batches of one partition's row blocks share a transaction, decides when it commits, and reports the result to the host.
// If the transaction fails, the host offers its rows again. The sink then gives each of their batches its own transaction, which finds the
// row or the table at fault. See ADR 146. One thread at a time.
class OpenTransaction {
 public:
  // The database's side. After an exception from any of these, discard_blocks follows.
  class Steps {
   public:
    virtual ~Steps() = default;

    // Whether the sink can write the batch in a shared transaction, and stores its offset.
    [[nodiscard]] virtual bool may_share_transaction(const BlockBatch& batch) = 0;
    virtual void begin_blocks(const BlockBatch& batch) = 0;
    // Writes or buffers a prefix of the rows, and returns the offset after it.
    [[nodiscard]] virtual std::uint64_t append_blocks(const BlockBatch& batch) = 0;
    // See Session::may_stay_open.
    [[nodiscard]] virtual bool may_stay_open() const = 0;
    virtual void commit_blocks(const PartitionId& partition) = 0;
    virtual void discard_blocks() = 0;
  };

  OpenTransaction(Steps& steps, const Context& context) : steps_(steps), context_(context) {}

  // Returns false if the sink must write the batch in its own transaction; none is open then.
  // These three throw SLUICE_ROLLED_BACK if accepted rows have been lost.
  [[nodiscard]] bool write(const BlockBatch& batch, BlockResult& result);
  // Commits before the sink writes these records. Returns the partition's new durable offset, if it has one.
  [[nodiscard]] std::optional<std::uint64_t> end_before(const Batch& records);
  void flush();

  // These two do nothing without an open transaction. The next call of the three above reports their result.
  void commit() { static_cast<void>(try_commit()); }
  void discard();
  // Forgets the partition, and discards its rows without telling the host.
  void revoke(const PartitionId& partition);

  [[nodiscard]] bool is_open() const { return current_.has_value(); }
  [[nodiscard]] bool is_older_than(Duration age) const;

 private:
  struct Current {
    PartitionId partition;
    bool is_mixed = false;
    std::uint64_t began_ns = 0;
    std::uint64_t accepted_next = 0;  // 0 until a call has accepted rows
    std::uint64_t offered_next = 0;
    std::uint64_t rows = 0;
  };
  // What a partition's earlier transactions have shown.
  struct History {
    std::uint64_t discarded_end = 0;  // below it, each batch has its own transaction
    // The rows whose commit should take a second. A commit waits for the rows in flight, and for a COPY's foreign keys and AFTER triggers.
    std::uint64_t rows_max = 0;
    std::optional<std::uint64_t> unreported_durable;
  };

  [[nodiscard]] bool is_continued_by(const BlockBatch& batch) const;
  [[nodiscard]] bool is_worth_opening(const BlockBatch& batch);
  // Opens the transaction if necessary. Returns false if the rows have left no effect.
  [[nodiscard]] bool append(const BlockBatch& batch, BlockResult& result);
  // Returns false if it had to discard the transaction.
  [[nodiscard]] bool try_commit();
  // Discards the transaction if `step` throws. Returns false if writing the rows again may help, and otherwise throws the exception.
  [[nodiscard]] bool attempt(const std::function<void()>& step);
  void report(const PartitionId& partition, BlockResult& result);
  void throw_if_rolled_back();
  void forget_durable();

  Steps& steps_;
  const Context& context_;
  std::optional<Current> current_;
  std::map<PartitionId, History> history_;
  bool has_rolled_back_ = false;  // a discarded transaction had accepted rows
};

}  // namespace sluice::sql
