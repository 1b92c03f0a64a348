// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include <sluice/change/table_info.hpp>
#include <sluice/change/table_schema.hpp>
#include <sluice/sink.hpp>

#include "export/row_encoder.hpp"
#include "posix_file.hpp"

namespace sluice::file_sink {

// The setting `export`: writes one table to a temporary file of `sluice copy`, which syncs and renames it. It cannot resume, so every
// error is fatal. A database's table starts again at each begin marker.
class TableExport {
 public:
  // The references outlive this object.
  TableExport(const std::string& path, ExportFormat format, const CsvConfig& csv, const std::string& columns)
      : path_(path), format_(format), csv_(csv), columns_(columns) {}

  void write(const Batch& batch, WriteResult& result);
  void write_blocks(const BlockBatch& batch, BlockResult& result);
  // The action `finish_export`, on a new object.
  [[nodiscard]] std::string finish(JsonValue arguments, const Context& context);

 private:
  [[nodiscard]] std::string lines_path() const { return format_ == ExportFormat::kParquet ? path_ + ".rows" : path_; }
  void start(TableSchema table, std::string_view header, std::string_view description);
  void start(JsonValue columns);
  // Starts the file, or checks that the record has its columns.
  void follow_description(const Record& record);
  void append(const Record& record);
  void store_lines();

  const std::string& path_;
  ExportFormat format_;
  const CsvConfig& csv_;
  const std::string& columns_;
  FileHandle file_;
  std::uint64_t size_ = 0;
  std::string lines_;
  std::optional<RowEncoder> encoder_;
  std::string description_;
  std::string source_table_;
  TableSchemaReader schemas_;
  cdc::TableInfoReader tables_;
  JsonDocument document_;
};

}  // namespace sluice::file_sink
