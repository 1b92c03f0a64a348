// SPDX-License-Identifier: Apache-2.0
#include "export/table_export.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <system_error>

#include <sluice/blocks/batch.hpp>

#include "connectors/lib/parquet/row_converter.hpp"
#include "export/parquet_export.hpp"

namespace sluice::file_sink {
namespace {

constexpr std::size_t kExportBufferBytes = 1U << 20U;

template <typename Work>
auto with_fatal_io(Work work) {
  try {
    return work();
  } catch (const std::system_error& error) {
    throw FatalError("file.export", error.what());
  }
}

}  // namespace

void TableExport::start(TableSchema table, std::string_view header, std::string_view description) {
  file_ = with_fatal_io([&] { return open_or_throw(lines_path(), O_WRONLY | O_CREAT | O_TRUNC); });
  size_ = 0;
  description_ = description;
  encoder_.emplace(format_, csv_, std::move(table), header == cdc::kColumnsHeader ? description : "");
  lines_ = format_ == ExportFormat::kParquet ? spool_header(header, description) : encoder_->header();
}

void TableExport::start(JsonValue columns) {
  TableSchema table;
  for (const JsonValue column : columns)
    table.columns.push_back({.name = std::string(column["name"].text()), .type = parse_type(column["type"].text())});
  start(table, cdc::kTableSchemaHeader, format_table_schema(table));
}

void TableExport::follow_description(const Record& record) {
  if (!columns_.empty()) {
    if (!encoder_) start(document_.parse(columns_));
    return;
  }
  const std::string_view header = header_or_empty(record, cdc::kColumnsHeader).empty() ? cdc::kTableSchemaHeader : cdc::kColumnsHeader;
  const std::string_view description = header_or_empty(record, header);
  if (encoder_ && description == description_) return;
  const TableSchema* const described = schemas_.read(record);
  TableSchema table = described != nullptr ? *described : TableSchema();
  if (encoder_) {
    if (table.columns != encoder_->table().columns) throw RecordError("file.export", "the row has other columns than the first one");
    description_ = description;
    return;
  }
  if (described == nullptr && format_ == ExportFormat::kCsv) {
    for (const JsonValue field : document_.parse(record.payload_or_empty())) table.columns.push_back({.name = std::string(field.key())});
  }
  start(std::move(table), header, description);
}

void TableExport::append(const Record& record) {
  const cdc::TableInfo* const table = tables_.read(record);
  if (table != nullptr && cdc::Marker::of(record).kind == cdc::Marker::Kind::kBegin) {
    if (encoder_ && source_table_ != table->label())
      throw FatalError("file.export", fmt::format("one file cannot hold both {} and {}", source_table_, table->label()));
    source_table_ = table->label();
    encoder_.reset();
    follow_description(record);
  }
  if (!header_or_empty(record, cdc::kMarkerHeader).empty()) return;
  follow_description(record);
  JsonValue row = document_.parse(record.payload_or_empty());
  if (table != nullptr) {
    if (source_table_.empty() || row["op"].text() != "r") throw FatalError("file.export", "an export takes only a marked snapshot");
    row = row["after"];
  }
  if (format_ == ExportFormat::kCsv || !description_.empty())
    return encoder_->append(row, header_or_empty(record, parquet::kJsonNullsHeader), lines_);
  row.append_json(lines_);
  lines_ += '\n';
}

void TableExport::store_lines() {
  with_fatal_io([&] { write_at(file_, lines_path(), lines_, size_); });
  size_ += lines_.size();
  lines_.clear();
}

void TableExport::write(const Batch& batch, WriteResult& result) {
  for (std::uint32_t i = 0; i < batch.size(); ++i) {
    append(batch[i]);
    if (i + 1 == batch.size()) store_lines();
    result.deliver_until(i + 1);
  }
}

void TableExport::write_blocks(const BlockBatch& batch, BlockResult& result) {
  std::vector<blocks::Cell> cells;
  for (std::uint32_t i = 0; i < batch.size(); ++i) {
    const blocks::Template& shape = batch[i].block.shape();
    const bool has_rows = source_table_.empty() ? shape.is_plain_row() : shape.has_row_after(R"({"before":null,"after":)");
    if (!has_rows || !shape.has_constant_headers()) return;
    follow_description(batch.first_records()[i]);
    if (!std::ranges::equal(shape.columns, encoder_->table().columns, {}, {}, &TableColumn::name)) return;
    std::vector<blocks::Cursor> cursors = batch[i].cursors();
    cells.resize(cursors.size());
    for (std::uint32_t row = 0; row < batch[i].count; ++row) {
      for (std::size_t column = 0; column < cells.size(); ++column) cells[column] = cursors[column].next();
      encoder_->append(cells, lines_);
      if (lines_.size() >= kExportBufferBytes) store_lines();
    }
    store_lines();
    result.deliver_until(batch[i].next_offset());
  }
}

std::string TableExport::finish(JsonValue arguments, const Context& context) {
  if (arguments["columns"].exists()) {
    start(arguments["columns"]);
    store_lines();
  }
  std::string inexact;
  if (format_ == ExportFormat::kParquet) {
    for (const std::string& name : with_fatal_io([&] { return convert_to_parquet(lines_path(), path_, context); }))
      append_json_string(name, inexact.append(inexact.empty() ? "" : ","));
  }
  return fmt::format(R"({{"inexact":[{}]}})", inexact);
}

}  // namespace sluice::file_sink
