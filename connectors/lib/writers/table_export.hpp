// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <sluice/change/table_info.hpp>
#include <sluice/change/table_schema.hpp>
#include <sluice/sink.hpp>

#include "connectors/lib/parquet/settings.hpp"
#include "connectors/lib/writers/output_file.hpp"
#include "connectors/lib/writers/parquet_export.hpp"
#include "connectors/lib/writers/row_encoder.hpp"
#include "connectors/lib/writers/text_file.hpp"

namespace sluice::writers {

struct ExportSettings {
  std::string path{};
  TableFormat format = TableFormat::kNone;
  Compression compression = Compression::kNone;  // Parquet has its codec instead
  CsvSettings csv{};
  parquet::WriterSettings parquet{};
  std::string columns{};  // see kExportColumnsDescription
};

// Writes one table in any format to a temporary file, which `sluice copy` then renames, prints or uploads. It cannot resume, so every
// error is fatal. A database's table starts again at each begin marker.
class TableExport {
 public:
  TableExport(ExportSettings settings, const Context& context) : settings_(std::move(settings)), context_(context) {}

  // These four have the contracts of Sink's.
  static void assign(std::span<const std::uint64_t> resume_next);
  void write(const Batch& batch, WriteResult& result);
  void write_blocks(const BlockBatch& batch, BlockResult& result);
  void close();
  // The action `finish_export`, on a new object. The file is complete afterwards.
  [[nodiscard]] std::string finish(std::string_view arguments);

 private:
  [[nodiscard]] bool is_parquet() const { return settings_.format == TableFormat::kParquet; }
  // This file exists while the output lacks its footer, or the end of its array or compressed stream.
  [[nodiscard]] std::string marker_path() const { return settings_.path + ".open"; }
  void start(TableSchema table, std::string_view header, std::string_view description);
  void start(JsonValue columns);
  // Starts the file, or checks that the record has its columns.
  void follow_description(const Record& record);
  void append(const Record& record);
  // These two return false if the block's remaining rows must come as records.
  [[nodiscard]] bool write_text_block(const BlockBatch& batch, std::uint32_t index, BlockResult& result);
  [[nodiscard]] bool write_parquet_block(const BlockBatch& batch, std::uint32_t index, BlockResult& result);

  ExportSettings settings_;
  const Context& context_;
  std::optional<std::vector<TableColumn>> columns_;  // once the file has started
  std::optional<ParquetExport> parquet_;             // replaces the next three
  std::optional<OutputFile> file_;
  std::optional<TextFile> text_;
  std::optional<RowEncoder> encoder_;
  std::string row_;
  std::string description_;
  std::string source_table_;
  TableSchemaReader schemas_;
  cdc::TableInfoReader tables_;
  JsonDocument document_;
};

}  // namespace sluice::writers
