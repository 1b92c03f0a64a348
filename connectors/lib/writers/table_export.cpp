// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/writers/table_export.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

#include <sluice/blocks/batch.hpp>
#include <sluice/json_writer.hpp>

namespace sluice::writers {
namespace {

constexpr std::size_t kExportBufferBytes = 1U << 20U;

}  // namespace

void TableExport::assign(std::span<const std::uint64_t> resume_next) {
  if (std::ranges::any_of(resume_next, [](std::uint64_t next) { return next > 0; }))
    throw FatalError("file.export", "an export cannot resume");
}

void TableExport::start(TableSchema table, std::string_view header, std::string_view description) {
  const bool is_array = settings_.format == TableFormat::kJson;
  if (is_array || is_parquet() || settings_.compression != Compression::kNone) (void)OutputFile(marker_path());
  if (is_parquet()) parquet_.emplace(settings_.path, settings_.parquet, header, description, context_.stop());
  description_ = description;
  columns_ = table.columns;
  if (parquet_) return;
  file_.emplace(settings_.path);
  encoder_.emplace(settings_.format, settings_.csv, std::move(table), header == cdc::kColumnsHeader ? description : "");
  const std::string first_line = encoder_->header();
  text_.emplace(TextFile::Options{.header = first_line, .is_array = is_array, .compression = settings_.compression});
}

void TableExport::start(JsonValue columns) {
  TableSchema table;
  for (const JsonValue column : columns)
    table.columns.push_back({.name = std::string(column["name"].text()), .type = parse_type(column["type"].text())});
  start(table, cdc::kTableSchemaHeader, format_table_schema(table));
}

void TableExport::follow_description(const Record& record) {
  if (!settings_.columns.empty()) {
    if (!columns_) start(document_.parse(settings_.columns));
    return;
  }
  const std::string_view header = header_or_empty(record, cdc::kColumnsHeader).empty() ? cdc::kTableSchemaHeader : cdc::kColumnsHeader;
  const std::string_view description = header_or_empty(record, header);
  if (columns_ && description == description_) return;
  const TableSchema* const described = schemas_.read(record);
  TableSchema table = described != nullptr ? *described : TableSchema();
  if (columns_) {
    if (table.columns != *columns_) throw RecordError("file.export", "the row has other columns than the first one");
    description_ = description;
    return;
  }
  if (described == nullptr && settings_.format == TableFormat::kCsv) {
    for (const JsonValue field : document_.parse(record.payload_or_empty())) table.columns.push_back({.name = std::string(field.key())});
  }
  start(std::move(table), header, description);
}

void TableExport::append(const Record& record) {
  const cdc::TableInfo* const table = tables_.read(record);
  if (table != nullptr && cdc::Marker::of(record).kind == cdc::Marker::Kind::kBegin) {
    if (columns_ && source_table_ != table->label())
      throw FatalError("file.export", fmt::format("one file cannot hold both {} and {}", source_table_, table->label()));
    source_table_ = table->label();
    columns_.reset();
    follow_description(record);
  }
  if (!header_or_empty(record, cdc::kMarkerHeader).empty()) return;
  follow_description(record);
  JsonValue row = document_.parse(record.payload_or_empty());
  if (table != nullptr) {
    if (source_table_.empty() || row["op"].text() != "r") throw FatalError("file.export", "an export takes only a marked snapshot");
    row = row["after"];
  }
  const std::string_view json_nulls = header_or_empty(record, parquet::kJsonNullsHeader);
  if (parquet_) return parquet_->append(row, json_nulls);
  row_.clear();
  encoder_->append(row, json_nulls, row_);
  text_->append(row_);
}

void TableExport::write(const Batch& batch, WriteResult& result) {
  for (std::uint32_t i = 0; i < batch.size(); ++i) {
    append(batch[i]);
    if (i + 1 == batch.size() && text_) file_->write(text_->take_output());
    result.deliver_until(i + 1);
  }
}

void TableExport::write_blocks(const BlockBatch& batch, BlockResult& result) {
  for (std::uint32_t i = 0; i < batch.size(); ++i) {
    const blocks::Template& shape = batch[i].block.shape();
    const bool has_rows = source_table_.empty() ? shape.is_plain_row() : shape.has_row_after(R"({"before":null,"after":)");
    if (!has_rows || !shape.has_constant_headers()) return;
    if (!(is_parquet() ? write_parquet_block(batch, i, result) : write_text_block(batch, i, result))) return;
  }
}

bool TableExport::write_text_block(const BlockBatch& batch, std::uint32_t index, BlockResult& result) {
  const BlockRows& rows = batch[index];
  follow_description(batch.first_records()[index]);
  if (!encoder_->has_columns_of(rows.block.shape())) return false;
  std::vector<blocks::Cursor> cursors = rows.cursors();
  for (std::uint32_t row = 1; row <= rows.count; ++row) {
    row_.clear();
    encoder_->append(cursors, row_);
    text_->append(row_);
    if (row == rows.count || text_->held_bytes() >= kExportBufferBytes) file_->write(text_->take_output());
  }
  result.deliver_until(rows.next_offset());
  return true;
}

bool TableExport::write_parquet_block(const BlockBatch& batch, std::uint32_t index, BlockResult& result) {
  const BlockRows& rows = batch[index];
  const Record first = batch.first_records()[index];
  const auto has = [&](std::string_view header) { return !header_or_empty(first, header).empty(); };
  if (!parquet::has_uniform_rows(rows.block.shape()) || has(cdc::kMarkerHeader) || has(parquet::kJsonNullsHeader)) return false;
  std::uint32_t row = 0;
  for (unsigned records = 0; row < rows.count && records < parquet::kRecordsPerBlockMax; ++records) {
    append(row == 0 ? first : batch.record(index, row));
    row += 1 + parquet_->append_after(rows, row);
    result.deliver_until(rows.offset + row);
  }
  return row == rows.count;
}

void TableExport::close() {
  if (!columns_) return;
  columns_.reset();
  parquet_ ? parquet_->close() : file_->write(text_->finish({}));
  ::unlink(marker_path().c_str());
}

std::string TableExport::finish(std::string_view arguments) {
  if (const JsonValue columns = document_.parse(arguments)["columns"]; columns.exists()) {
    start(columns);
    close();
  }
  if (::access(marker_path().c_str(), F_OK) == 0)
    throw FatalError("file.export", "the end of the file could not be written", {.hint = "Check the free space, and try again."});
  std::set<std::string> inexact;
  if (is_parquet()) inexact = finish_parquet_export(settings_.path, settings_.parquet, context_);
  std::string response;
  JsonWriter(response, JsonWriter::Text::kUnchecked).begin_object().key("inexact").strings(inexact).end_object();
  return response;
}

}  // namespace sluice::writers
