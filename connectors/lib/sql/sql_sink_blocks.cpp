// SPDX-License-Identifier: Apache-2.0
// SqlSink's row blocks. Consecutive batches of a partition share a transaction, so that one COPY carries them all. If that transaction
// fails, the host offers its rows again, and each of their batches then has its own, which finds the row or the table at fault. ADR 146.
#include <algorithm>

#include <fmt/format.h>

#include <sluice/mirror/maintenance.hpp>

#include "connectors/lib/sql/sql_sink.hpp"

namespace sluice::sql {
namespace {

constexpr std::size_t kOpenBatchBytesMin = 256U << 10U;  // a smaller batch is probably not part of a backlog
constexpr Duration kOpenBlocksTime{1'000};

}  // namespace

bool SqlSink::settings_allow_blocks() const {
  if (settings_.load.direct) return false;
  if (settings_.mode == Mode::kCdc) return true;
  return settings_.mode == Mode::kInsert && settings_.payload_column.empty() && !settings_.follow_description && !tables_.uses_content();
}

void SqlSink::write_blocks(const BlockBatch& batch, BlockResult& result) {
  const std::scoped_lock lock(mutex_);
  const Batch& firsts = batch.first_records();
  const bool continues = open_blocks_ && open_blocks_->partition == partition_of(firsts) &&
                         open_blocks_->accepted_next == batch[0].offset && !batch[0].block.is_mixed() && !mirror_.has_missed_start(firsts);
  if (!continues) commit_blocks();
  throw_if_rolled_back();
  if (const auto next = take_durable(firsts)) result.durable_until(*next);
  if ((continues || may_open_blocks(batch)) && append_blocks(batch, result)) return;
  throw_if_rolled_back();
  if (const auto next = take_durable(firsts)) result.durable_until(*next);
  write_blocks_alone(batch, result);
}

void SqlSink::write_blocks_alone(const BlockBatch& batch, BlockResult& result) {
  if (settings_.mode != Mode::kCdc) return write_plain_blocks(batch, result);
  const Batch& firsts = batch.first_records();
  if (firsts[0].is_redriven() || !mirror_.takes_block(batch[0])) return;
  follow_acknowledgements();
  if (mirror_.has_missed_start(firsts)) return;
  auto session = take_session("BEGIN");
  const std::uint64_t next = mirror_.write_blocks(*session, offsets_of(firsts), batch);
  session_ = std::move(session);
  if (next > batch[0].offset) result.deliver_until(next);
}

// Without a stored offset, a crash would repeat the whole transaction.
bool SqlSink::may_open_blocks(const BlockBatch& batch) {
  const Batch& firsts = batch.first_records();
  std::size_t bytes = 0;
  for (const BlockRows& rows : batch) bytes += rows.block.bytes().size();
  if (bytes < kOpenBatchBytesMin || batch[0].block.is_mixed() || firsts[0].is_redriven()) return false;
  const OffsetRow& offsets = offsets_of(firsts);
  if (!offsets.is_stored() || batch[0].offset < std::max(offsets.committed(), block_history_[partition_of(firsts)].discarded_end))
    return false;
  if (settings_.mode != Mode::kCdc) return has_plain_rows(batch[0]);
  return mirror_.takes_block(batch[0]) && !mirror_.has_acknowledgements() && !mirror_.has_missed_start(firsts);
}

bool SqlSink::append_blocks(const BlockBatch& batch, BlockResult& result) {
  const Batch& firsts = batch.first_records();
  const bool is_mirror = settings_.mode == Mode::kCdc;
  const bool begins = !open_blocks_;
  OpenBlocks& open = begins ? open_blocks_.emplace(partition_of(firsts), context_.monotonic_ns()) : *open_blocks_;
  open.offered_next = batch.next_offset();
  std::uint64_t next = 0;
  const bool is_applied = try_blocks([&] {
    if (begins && is_mirror) {
      session_ = take_session("BEGIN");
      mirror_.begin_blocks(*session_, offsets_of(firsts), batch);
    } else if (begins) {
      open.progress = begin_transaction(firsts);
    }
    next = is_mirror ? mirror_.engine().append_blocks(batch) : batch[0].offset + apply_plain_blocks(batch, open.progress);
  });
  if (!is_applied) return false;
  open.rows += next - batch[0].offset;
  const bool is_full = open.rows >= block_history_[open.partition].rows_max || has_blocks_older_than(kOpenBlocksTime);
  if (next == batch.next_offset() && !is_full && session_->may_stay_open()) {
    if (!retrier_.joinable()) retrier_ = mirror::start_maintenance(context_, mutex_, [this] { return maintain(); });
    result.accept_until(open.accepted_next = next);
    return true;
  }
  if (!commit_blocks() || next == batch[0].offset) return false;
  unreported_durable_.erase(partition_of(firsts));
  result.deliver_until(next);
  return true;
}

bool SqlSink::commit_blocks() {
  if (!open_blocks_) return true;
  const OpenBlocks& open = *open_blocks_;
  return try_blocks([&] {
    const std::uint64_t start_ns = context_.monotonic_ns();
    if (settings_.mode == Mode::kCdc) {
      mirror_.commit_blocks();
    } else {
      session_->flush();
      offsets_.at(open.partition).commit(*session_, open.progress);
    }
    const std::uint64_t commit_ms = 1 + ((context_.monotonic_ns() - start_ns) / 1'000'000);
    block_history_[open.partition].rows_max = open.rows * static_cast<std::uint64_t>(kOpenBlocksTime.count()) / commit_ms;
    if (open.accepted_next != 0) unreported_durable_[open.partition] = open.accepted_next;
    open_blocks_.reset();
  });
}

bool SqlSink::try_blocks(const std::function<void()>& step) {
  try {
    step();
    return true;
  } catch (const OutcomeError& error) {
    discard_blocks();
    context_.throw_if_cancelled();
    context_.log(LogLevel::kInfo, fmt::format("writing the last rows again, one batch at a time, after this error: {}", error.what()));
    return false;
  } catch (const std::exception&) {
    discard_blocks();
    throw;
  }
}

// Closing the connection is the only way to end a COPY in any state.
void SqlSink::discard_blocks() {
  if (!open_blocks_) return;
  has_rolled_back_ = has_rolled_back_ || open_blocks_->accepted_next != 0;
  block_history_[open_blocks_->partition].discarded_end = open_blocks_->offered_next;
  open_blocks_.reset();
  mirror_.discard_blocks();
  session_.reset();
}

bool SqlSink::has_blocks_older_than(Duration age) const {
  return open_blocks_ && context_.monotonic_ns() >= time_after_ns(open_blocks_->began_ns, age);
}

void SqlSink::throw_if_rolled_back() {
  if (!std::exchange(has_rolled_back_, false)) return;
  unreported_durable_.clear();
  throw FatalError(SLUICE_ROLLED_BACK, "the database has rolled back the rows since the last commit");
}

std::optional<std::uint64_t> SqlSink::take_durable(const Batch& batch) {
  if (unreported_durable_.empty()) return std::nullopt;
  const auto found = unreported_durable_.extract(partition_of(batch));
  return found ? std::optional(found.mapped()) : std::nullopt;
}

void SqlSink::flush(FlushResult& /*result*/) {
  const std::scoped_lock lock(mutex_);
  commit_blocks();
  throw_if_rolled_back();
  unreported_durable_.clear();
}

}  // namespace sluice::sql
