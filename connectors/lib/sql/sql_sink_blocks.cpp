// SPDX-License-Identifier: Apache-2.0
// SqlSink's path for row blocks. It assigns no blame: after a failure, the rows come again as records.
#include <sluice/blocks/batch.hpp>

#include "connectors/lib/sql/sql_sink.hpp"

namespace sluice::sql {
namespace {

bool has_plain_rows(const BlockRows& rows) {
  return rows.block.shape().is_plain_row() && rows.block.shape().has_constant_headers();
}

}  // namespace

bool SqlSink::settings_allow_blocks() const {
  if (settings_.load.direct) return false;
  if (settings_.mode == Mode::kCdc) return true;
  return settings_.mode == Mode::kInsert && settings_.payload_column.empty() && !settings_.follow_description && !tables_.uses_content();
}

void SqlSink::write_blocks(const BlockBatch& batch, BlockResult& result) {
  const std::scoped_lock lock(mutex_);
  const Batch& firsts = batch.first_records();
  const bool mirrors = settings_.mode == Mode::kCdc;
  if (firsts[0].is_redriven() || !(mirrors ? mirror_.takes_block(batch[0]) : has_plain_rows(batch[0]))) return;
  follow_acknowledgements();
  if (mirror_.has_missed_start(firsts)) return;
  OffsetRow& offsets = offsets_.at(PartitionId(firsts.stream(), firsts.topic(), firsts.partition()));
  auto session = take_session("BEGIN");
  const std::uint64_t next = mirrors ? mirror_.write_blocks(*session, offsets, batch) : load_blocks(*session, offsets, batch);
  session_ = std::move(session);
  if (next > batch[0].offset) result.deliver_until(next);
}

std::uint64_t SqlSink::load_blocks(Session& session, OffsetRow& offsets, const BlockBatch& batch) {
  const Batch& firsts = batch.first_records();
  session.start_transaction();
  Progress progress = offsets.lock(session);
  progress.next_offset = std::max(progress.next_offset, batch[0].offset);
  try {
    // The stored offset is ahead of the batch if the response to a commit was lost.
    for (std::uint32_t i = 0; i < batch.size() && batch[i].offset == progress.next_offset && has_plain_rows(batch[i]); ++i)
      progress.next_offset += session.apply_block(firsts[i], batch[i], tables_.table_or_topic(firsts, firsts[i]));
    session.flush();
    offsets.commit(session, progress);
    return std::min(progress.next_offset, batch.next_offset());
  } catch (const RecordError&) {
    session.rollback(/*first_attempt=*/true);
  } catch (const ConnectorError& error) {
    if (!session.is_record_fault(error) && !session.is_table_fault(error)) throw;
    session.rollback(/*first_attempt=*/true);
  }
  return batch[0].offset;
}

}  // namespace sluice::sql
