// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include <sluice/change/table_info.hpp>
#include <sluice/change/table_schema.hpp>
#include <sluice/sink.hpp>

#include "connectors/lib/parquet/settings.hpp"
#include "connectors/lib/writers/output_file.hpp"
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
  explicit TableExport(ExportSettings settings) : settings_(std::move(settings)) {}

  // These four have the contracts of Sink's.
  static void assign(std::span<const std::uint64_t> resume_next);
  void write(const Batch& batch, WriteResult& result);
  void write_blocks(const BlockBatch& batch, BlockResult& result);
  void close();
  // The action `finish_export`, on a new object. The file is complete afterwards.
  [[nodiscard]] std::string finish(std::string_view arguments, const Context& context);

 private:
  [[nodiscard]] bool is_parquet() const { return settings_.format == TableFormat::kParquet; }
  [[nodiscard]] std::string rows_path() const { return is_parquet() ? settings_.path + ".rows" : settings_.path; }
  // This file exists while the output lacks the end of its array or compressed stream.
  [[nodiscard]] std::string marker_path() const { return settings_.path + ".open"; }
  void start(TableSchema table, std::string_view header, std::string_view description);
  void start(JsonValue columns);
  // Starts the file, or checks that the record has its columns.
  void follow_description(const Record& record);
  void append(const Record& record);

  ExportSettings settings_;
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
