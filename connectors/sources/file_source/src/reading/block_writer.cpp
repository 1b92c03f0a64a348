// SPDX-License-Identifier: Apache-2.0
#include "reading/block_writer.hpp"

#include <algorithm>
#include <utility>

#include <sluice/change/headers.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/readers/cell_row.hpp"

namespace sluice::file_source {
namespace {

// The blocks of a poll must fit into one log entry, both as stored and expanded.
constexpr std::uint64_t kPollStoredBytesMax = 1280U << 10;
constexpr std::uint64_t kPollRepeatedBytesMax = 12U << 20;
// Upper bounds for the encoding around a template, a column and a cell.
constexpr std::size_t kTemplateFramingBytes = 128;
constexpr std::size_t kColumnFramingBytes = 12;
constexpr std::size_t kCellFramingBytes = 4;

bool is_ordinary(const readers::Record& record) {
  if (record.partial || record.continued || record.uncut_bytes > 0 || !record.csv_error.empty()) return false;
  if (!record.bad_row.empty() || !record.json_nulls.empty()) return false;
  if (record.csv_row == nullptr) return (!record.json || record.is_json_line) && is_utf8(record.text);
  return !record.csv_row->names().empty() && record.csv_row->names().size() <= blocks::kColumnsMax;
}

}  // namespace

void BlockWriter::begin_poll(const PollRequest& request, SourceWriter& writer) {
  writer_ = &writer;
  request_ = request;
  request_.max_bytes = std::min(request.max_bytes, kPollStoredBytesMax);
  if (request.max_record_bytes == 0) request_.max_record_bytes = UINT64_MAX;
  poll_ = {};
  builder_.truncate(0);
  is_active_ = request.max_records >= blocks::kUsefulRowsMin && writer.takes_blocks();
}

void BlockWriter::begin_file(const SourceRecord& common, Route route) {
  route_ = route;
  file_shape_ = {.origin_timestamp_us = common.origin_timestamp_us};
  if (common.key) file_shape_.key = blocks::Pattern{blocks::Piece::literal(*common.key)};
  for (const Header& header : common.headers)
    file_shape_.headers.push_back({std::string(header.name()), {blocks::Piece::literal(header.value())}});
}

void BlockWriter::begin_block(const readers::Record& record) {
  const bool is_row = record.csv_row != nullptr;
  has_cells_ = is_row;
  blocks::Template shape = file_shape_;
  shape.columns = is_row ? record.csv_row->names() : std::vector<std::string>(1);
  shape.payload = {is_row ? blocks::Piece::row(shape.columns.size()) : blocks::Piece::cell(0)};
  shape.format = static_cast<std::uint16_t>(record.json ? Format::kJson : Format::kText);
  table_schema_ = record.table_schema;
  if (!table_schema_.empty()) shape.headers.push_back({std::string(cdc::kTableSchemaHeader), {blocks::Piece::literal(table_schema_)}});

  template_bytes_ = kTemplateFramingBytes + (shape.key ? shape.key->front().text.size() : 0);
  for (const std::string& name : shape.columns) template_bytes_ += name.size() + kColumnFramingBytes;
  for (const blocks::HeaderPattern& header : shape.headers) template_bytes_ += header.name.size() + header.value.front().text.size();
  poll_.stored_bytes += template_bytes_;
  builder_.reset(std::move(shape));
}

BlockWriter::Added BlockWriter::add(const readers::Record& record) {
  if (!is_ordinary(record)) return switch_to_records();
  const bool has_other_shape = record.table_schema != table_schema_ || (record.csv_row != nullptr) != has_cells_;
  if (has_other_shape && !flush()) return Added::kPollIsFull;
  if (!is_active_) return Added::kNeedsRecord;
  if (builder_.rows() == 0) begin_block(record);

  const readers::CellRow* const row = record.csv_row;
  const std::size_t bytes =
      row != nullptr ? row->row_bytes() + row->names().size() * kCellFramingBytes : record.text.size() + kCellFramingBytes;
  if (bytes > blocks::kRowTextBytesMax || template_bytes_ + bytes > request_.max_record_bytes) return switch_to_records();
  if (builder_.is_full() || poll_.rows == request_.max_records || poll_.stored_bytes + bytes > request_.max_bytes ||
      poll_.repeated_bytes > kPollRepeatedBytesMax) {
    return poll_.rows > 0 ? Added::kPollIsFull : switch_to_records();
  }
  if (row != nullptr) {
    row->add_cells(builder_);
  } else {
    builder_.add(0, blocks::CellKind::kBare, record.text);
  }
  builder_.end_row();
  ++poll_.rows;
  poll_.stored_bytes += bytes;
  poll_.repeated_bytes += template_bytes_;
  return Added::kYes;
}

BlockWriter::Added BlockWriter::switch_to_records() {
  is_active_ = false;
  return flush() ? Added::kNeedsRecord : Added::kPollIsFull;
}

bool BlockWriter::flush() {
  if (const std::uint32_t rows = builder_.rows(); rows > 0) {
    builder_.finish(encoded_);
    poll_.has_refused_rows = writer_->append_block({.bytes = encoded_}, route_) < rows;
    if (poll_.rows < blocks::kUsefulRowsMin) is_active_ = false;  // the host has expanded it, and takes no block after records
  }
  return !poll_.has_refused_rows;
}

}  // namespace sluice::file_source
