// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <span>
#include <string>
#include <vector>

#include <sluice/blocks/block.hpp>
#include <sluice/change/table.hpp>
#include <sluice/json_document.hpp>

#include "csv_output.hpp"
#include "export/export_format.hpp"

namespace sluice::file_sink {

// Writes a table's rows as lines, in the forms that docs/reference/exports.md gives. For Parquet, a line is the source's own JSON.
class RowEncoder {
 public:
  // `csv` outlives the encoder. `database_columns` is the value of cdc::kColumnsHeader, or empty.
  RowEncoder(ExportFormat format, const CsvConfig& csv, TableSchema table, std::string_view database_columns);

  [[nodiscard]] const TableSchema& table() const { return table_; }
  // Empty except for CSV.
  [[nodiscard]] std::string header() const;
  // Takes one cell for each column.
  void append(std::span<const blocks::Cell> cells, std::string& out);
  // Throws RecordError unless the row is an object whose fields are columns. `json_nulls` is the header sluice.json_nulls, or empty.
  void append(JsonValue row, std::string_view json_nulls, std::string& out);

 private:
  void set_json_null(std::string_view name);
  void append_csv_text(std::string_view text, bool may_be_formula, std::string& out) const;
  void append_csv_cell(const Type& type, blocks::Cell cell, std::string& out);
  void append_json_cell(const TableColumn& column, blocks::Cell cell, std::string& out);
  void append_document(const TableColumn& column, std::string_view text, std::string& out);
  [[nodiscard]] bool append_array(TypeKind element, std::string_view text, std::string& out);
  [[nodiscard]] std::string_view as_hex(std::string_view binary);

  ExportFormat format_;
  const CsvConfig& csv_;
  TableSchema table_;
  std::vector<std::string> labels_;  // "name":
  std::vector<blocks::Cell> cells_;
  std::vector<std::string> nested_;  // the text of cells_ that are arrays or objects
  std::set<std::string> verbatim_;   // the columns whose documents keep their white space
  std::string scratch_;
  JsonDocument document_;
};

}  // namespace sluice::file_sink
