// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/transaction_loop.hpp"

#include <algorithm>

#include "connectors/lib/sql/load_steps.hpp"
#include "connectors/lib/sql/session.hpp"

namespace sluice::sql {

bool TransactionLoop::has_plain_rows(const BlockRows& rows) {
  return rows.block.shape().is_plain_row() && rows.block.shape().has_constant_headers();
}

void TransactionLoop::refuse_lost_transaction(const std::string& cause) {
  refuse_load("the load's transaction has ended: " + cause, "Fix the cause, then run the command again.");
}

void TransactionLoop::repeat_after_ddl(const std::function<void()>& write) const {
  while (true) {
    try {
      return write();
    } catch (const RepeatTransaction&) {
      if (host_.cancelled()) throw;
    }
  }
}

void TransactionLoop::write_records(const Batch& batch, WriteResult& result) {
  write_in_transactions(batch, result, [this](const Batch& records, std::uint32_t begin, std::uint32_t end, bool first_attempt) {
    std::optional<Outcome> fault;
    repeat_after_ddl([&] { fault = write_range(records, begin, end, first_attempt); });
    return fault;
  });
}

std::optional<Outcome> TransactionLoop::write_range(const Batch& batch, std::uint32_t begin, std::uint32_t end, bool first_attempt) {
  const Attempt attempt{.is_first = first_attempt, .is_last = !first_attempt && batch[begin].offset() == batch[end - 1].offset()};
  return transact(batch, attempt, [&](mirror::Progress& progress) {
    while (begin < end && batch[begin].offset() < progress.next_offset) ++begin;
    for (std::uint32_t i = begin; is_load_ && i < end; ++i) {
      if (const std::string_view cause = header_or_empty(batch[i], kBadRowHeader); !cause.empty())
        throw RecordError(record_error_, std::string(cause));
    }
    for (std::uint32_t i = begin; i < end;) i = apply_record(batch, i, end, progress.applied, attempt);
    progress.next_offset = std::max(progress.next_offset, batch[end - 1].offset() + 1);
    return end - begin;
  });
}

std::uint64_t TransactionLoop::apply_plain_blocks(const BlockBatch& batch, mirror::Progress& progress) {
  std::uint64_t& next = progress.next_offset;
  // The stored offset is ahead of the batch if the response to a commit was lost.
  const std::uint64_t first = next = std::max(next, batch[0].offset);
  // The rows of a block would bypass the partition's note.
  for (std::uint32_t i = 0; i < batch.size() && batch[i].offset == next && has_plain_rows(batch[i]) && !order_.has_note(); ++i)
    next += apply_block(batch, i);
  return next - first;
}

void TransactionLoop::write_plain_blocks(const BlockBatch& batch, BlockResult& result) {
  const Batch& firsts = batch.first_records();
  if (firsts[0].is_redriven() || !has_plain_rows(batch[0])) return;
  std::uint64_t next = 0;
  const std::optional<Outcome> fault = transact(firsts, {.has_blocks = true}, [&](mirror::Progress& progress) {
    const std::uint64_t rows = apply_plain_blocks(batch, progress);
    next = progress.next_offset;
    return rows;
  });
  if (!fault && next > batch[0].offset) result.deliver_until(std::min(next, batch.next_offset()));
}

std::optional<Outcome> TransactionLoop::transact(const Batch& batch, const Attempt& attempt, const Work& work) {
  try {
    std::optional<Outcome> fault = try_commit(batch, attempt, work);
    if (fault) roll_back(attempt);
    if (fault && order_.has_rejection()) store_rejection(batch);
    order_.end();
    return fault;
  } catch (const std::exception& error) {
    order_.end();
    abandon(error);
    throw;
  }
}

std::optional<Outcome> TransactionLoop::try_commit(const Batch& batch, const Attempt& attempt, const Work& work) {
  mirror::Progress progress = begin_transaction(batch);
  order_.begin(order_store(batch), batch, attempt.is_last);
  try {
    const std::uint64_t rows = work(progress);
    flush_rows();
    order_.before_commit();
    commit_transaction(batch, progress, rows);  // a deferred constraint fails here
  } catch (const RepeatTransaction&) {
    throw;
  } catch (const OutcomeError& error) {
    if (std::optional<Outcome> fault = row_fault(error, attempt)) return fault;
    throw;
  }
  return std::nullopt;
}

// It precedes the dead letter, so that the note sees every later write.
void TransactionLoop::store_rejection(const Batch& batch) {
  const mirror::Progress progress = begin_transaction(batch);
  order_.store_rejection(*order_store(batch));
  commit_transaction(batch, progress, 0);
}

}  // namespace sluice::sql
