// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/open_transaction.hpp"

#include <utility>

#include <fmt/format.h>

#include <sluice/duration.hpp>
#include <sluice/mirror/target.hpp>

#include "connectors/lib/sql/session.hpp"

namespace sluice::sql {
namespace {

constexpr std::size_t kBacklogBatchBytesMin = 256U << 10U;
constexpr Duration kTransactionTime{1'000};

bool is_backlog(const BlockBatch& batch) {
  std::size_t bytes = 0;
  for (const BlockRows& rows : batch) bytes += rows.block.bytes().size();
  return bytes >= kBacklogBatchBytesMin;
}

}  // namespace

bool OpenTransaction::write(const BlockBatch& batch, BlockResult& result) {
  const PartitionId partition = partition_of(batch.first_records());
  if (!is_continued_by(batch)) commit();
  report(partition, result);
  if ((is_open() || is_worth_opening(batch)) && append(batch, result)) return true;
  report(partition, result);
  return false;
}

bool OpenTransaction::is_continued_by(const BlockBatch& batch) const {
  return current_ && current_->partition == partition_of(batch.first_records()) && current_->accepted_next == batch[0].offset &&
         current_->is_mixed == batch[0].block.is_mixed() && steps_.may_share_transaction(batch);
}

bool OpenTransaction::is_worth_opening(const BlockBatch& batch) {
  return is_backlog(batch) && batch[0].offset >= history_[partition_of(batch.first_records())].discarded_end &&
         steps_.may_share_transaction(batch);
}

bool OpenTransaction::append(const BlockBatch& batch, BlockResult& result) {
  const bool begins = !current_;
  Current& open =
      begins ? current_.emplace(partition_of(batch.first_records()), batch[0].block.is_mixed(), context_.monotonic_ns()) : *current_;
  History& history = history_[open.partition];
  open.offered_next = batch.next_offset();
  std::uint64_t next = 0;
  const bool is_applied = attempt([&] {
    if (begins) steps_.begin_blocks(batch);
    next = steps_.append_blocks(batch);
  });
  if (!is_applied) return false;
  open.rows += next - batch[0].offset;
  // A small batch of changes shows that the sink has caught up, so readers wait for it.
  const bool is_due = open.rows >= history.rows_max || is_older_than(kTransactionTime) || (open.is_mixed && !is_backlog(batch));
  if (next == batch.next_offset() && !is_due && steps_.may_stay_open()) {
    open.accepted_next = next;
    result.accept_until(next);
    return true;
  }
  if (!try_commit() || next == batch[0].offset) return false;
  history.unreported_durable.reset();
  result.deliver_until(next);
  return true;
}

std::optional<std::uint64_t> OpenTransaction::end_before(const Batch& records) {
  commit();
  throw_if_rolled_back();
  const auto history = history_.find(partition_of(records));
  if (history == history_.end()) return std::nullopt;
  history->second.rows_max = 0;  // another table may begin
  return std::exchange(history->second.unreported_durable, std::nullopt);
}

void OpenTransaction::flush() {
  commit();
  throw_if_rolled_back();
  forget_durable();
}

bool OpenTransaction::try_commit() {
  if (!current_) return true;
  const Current& open = *current_;
  const std::uint64_t start_ns = context_.monotonic_ns();
  if (!attempt([&] { steps_.commit_blocks(open.partition); })) return false;
  const std::uint64_t commit_ms = 1 + ((context_.monotonic_ns() - start_ns) / 1'000'000);
  History& history = history_[open.partition];
  history.rows_max = open.rows * static_cast<std::uint64_t>(kTransactionTime.count()) / commit_ms;
  if (open.accepted_next != 0) history.unreported_durable = open.accepted_next;
  current_.reset();
  return true;
}

bool OpenTransaction::attempt(const std::function<void()>& step) {
  try {
    step();
    return true;
  } catch (const RepeatTransaction&) {
    discard();
    return false;
  } catch (const OutcomeError& error) {
    discard();
    context_.throw_if_cancelled();
    context_.log(LogLevel::kInfo, fmt::format("writing the last rows again, one batch at a time, after this error: {}", error.what()));
    return false;
  } catch (const mirror::CommitFirst&) {
    discard();
    return false;
  } catch (const std::exception&) {
    discard();
    throw;
  }
}

void OpenTransaction::discard() {
  if (!current_) return;
  has_rolled_back_ = has_rolled_back_ || current_->accepted_next != 0;
  history_[current_->partition].discarded_end = current_->offered_next;
  current_.reset();
  steps_.discard_blocks();
}

void OpenTransaction::revoke(const PartitionId& partition) {
  if (current_ && current_->partition == partition) {
    current_->accepted_next = 0;
    discard();
  }
  history_.erase(partition);
}

bool OpenTransaction::is_older_than(Duration age) const {
  return current_ && context_.monotonic_ns() >= time_after_ns(current_->began_ns, age);
}

void OpenTransaction::report(const PartitionId& partition, BlockResult& result) {
  throw_if_rolled_back();
  if (const auto next = std::exchange(history_[partition].unreported_durable, std::nullopt)) result.durable_until(*next);
}

void OpenTransaction::throw_if_rolled_back() {
  if (!std::exchange(has_rolled_back_, false)) return;
  forget_durable();
  throw FatalError(SLUICE_ROLLED_BACK, "the database has rolled back the rows since the last commit");
}

void OpenTransaction::forget_durable() {
  for (auto& [partition, history] : history_) history.unreported_durable.reset();
}

}  // namespace sluice::sql
