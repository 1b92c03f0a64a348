// SPDX-License-Identifier: Apache-2.0
// PartitionWriter's path for row blocks. A row that is appended as a record chooses the file, and the rows after it go there directly.
#include <sluice/blocks/batch.hpp>
#include <sluice/change_event.hpp>

#include "partition_writer.hpp"

namespace sluice::s3 {

bool PartitionWriter::append_block(const BlockBatch& batch, std::uint32_t index, BlockResult& result) {
  const BlockRows& rows = batch[index];
  const Record first = batch.first_records()[index];
  if (!written_.empty() || !parquet::has_uniform_rows(rows.block.shape()) || !header_or_empty(first, cdc::kMarkerHeader).empty())
    return false;
  if (text_rows_ && (!text_rows_->takes(rows.block.shape()) || !header_or_empty(first, parquet::kJsonNullsHeader).empty())) return false;
  std::uint64_t reported_durable = durable_next_;
  const auto accept_until = [&](std::uint64_t next) {
    result.accept_until(next);
    if (std::exchange(reported_durable, durable_next_) != durable_next_ || durable_next_ == next) result.durable_until(durable_next_);
  };
  std::uint32_t row = 0;
  for (unsigned records = 0; row < rows.count && records < parquet::kRecordsPerBlockMax; ++records) {
    const Record record = row == 0 ? first : batch.record(index, row);
    sluice_batch single = batch.first_records().abi();
    single.records = &record.abi();
    single.record_count = 1;
    (void)append(Batch(single), 0, *this);
    accept_until(accepted_next_);
    const std::uint32_t added = append_rows_after(rows, row);
    row += 1 + added;
    if (added == 0) continue;
    // If the upload fails, the host repeats the last row.
    const std::uint64_t last = rows.offset + row - 1;
    accept_until(last);
    accept(last);
    accept_until(accepted_next_);
    if (!closed_) continue;
    // The host restarts its count of unflushed bytes only after a call that leaves none. It would otherwise cut the next file short.
    upload();
    accept_until(accepted_next_);
    result.decline_only(0);
    return false;
  }
  return row == rows.count;
}

std::uint32_t PartitionWriter::append_rows_after(const BlockRows& rows, std::uint32_t model) {
  OpenObject* const object = entries_.front().object;
  if (closed_ || entries_.front().skipped || object == nullptr) return 0;
  std::uint32_t row = model + 1;
  if (text_rows_) {
    writers::RowEncoder* const encoder = text_rows_->encoder_for(rows.block.shape());
    if (encoder == nullptr || row == rows.count) return 0;
    for (std::vector<blocks::Cursor> cursors = rows.block.cursors(rows.first + row); row < rows.count && !closed_; ++row) {
      line_.clear();
      encoder->append(cursors, line_);
      object->text->append(line_);
      count_record(*object, rows.offset + row, object->text->uncompressed_bytes());
    }
    return row - model - 1;
  }
  parquet::BlockReader* const reader = rows_.read_after(rows.block, rows.first + model);
  if (reader == nullptr) return 0;
  for (; row < rows.count && !closed_; ++row) {
    const parquet::Row* const converted = reader->next();
    if (converted == nullptr) break;
    object->file->append(*converted);
    count_record(*object, rows.offset + row, object->file->uncompressed_bytes());
  }
  return row - model - 1;
}

}  // namespace sluice::s3
