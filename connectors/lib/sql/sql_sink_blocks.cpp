// SPDX-License-Identifier: Apache-2.0
// SqlSink's row blocks, and its steps of OpenTransaction.
#include <sluice/mirror/maintenance.hpp>

#include "connectors/lib/sql/sql_sink.hpp"

namespace sluice::sql {

bool SqlSink::takes_blocks() const {
  if (settings_.load.direct) return false;
  if (settings_.mode == Mode::kCdc) return true;
  return settings_.mode == Mode::kInsert && settings_.payload_column.empty() && !settings_.follow_description && !tables_.uses_content();
}

void SqlSink::write_blocks(const BlockBatch& batch, BlockResult& result) {
  const std::scoped_lock lock(mutex_);
  if (!open_.write(batch, result)) return repeat_after_ddl([&] { write_blocks_alone(batch, result); });
  if (open_.is_open() && !retrier_.joinable()) retrier_ = mirror::start_maintenance(context_, mutex_, [this] { return maintain(); });
}

void SqlSink::flush(FlushResult& /*result*/) {
  const std::scoped_lock lock(mutex_);
  open_.flush();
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
bool SqlSink::may_share_transaction(const BlockBatch& batch) {
  const Batch& firsts = batch.first_records();
  const OffsetRow& offsets = offsets_of(firsts);
  if (firsts[0].is_redriven() || !offsets.is_stored() || batch[0].offset < offsets.committed()) return false;
  if (settings_.mode != Mode::kCdc) return has_plain_rows(batch[0]);
  // Any error would close the connection.
  if (batch[0].block.is_mixed() && session_ && session_->is_costly_to_replace()) return false;
  return mirror_.takes_block(batch[0]) && !mirror_.has_acknowledgements() && !mirror_.has_missed_start(firsts);
}

void SqlSink::begin_blocks(const BlockBatch& batch) {
  const Batch& firsts = batch.first_records();
  session_ = take_session("BEGIN");
  session_->run_ahead();
  if (settings_.mode == Mode::kCdc) return mirror_.begin_blocks(*session_, offsets_of(firsts), batch);
  session_->start_transaction();
  open_progress_ = offsets_of(firsts).lock(*session_);
}

std::uint64_t SqlSink::append_blocks(const BlockBatch& batch) {
  if (settings_.mode == Mode::kCdc) return mirror_.engine().append_blocks(batch);
  return batch[0].offset + apply_plain_blocks(batch, open_progress_);
}

void SqlSink::commit_blocks(const PartitionId& partition) {
  settings_.mode == Mode::kCdc ? mirror_.commit_blocks() : offsets_.at(partition).commit(*session_, open_progress_);
}

// Closing the connection is the only way to end a COPY or a pipeline in any state.
void SqlSink::discard_blocks() {
  mirror_.discard_blocks();
  session_.reset();
}

}  // namespace sluice::sql
