// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <sluice/blocks/block.hpp>
#include <sluice/change/table.hpp>
#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/writers/settings.hpp"

namespace sluice::writers {

// Writes a table's rows as text without a line break, in the forms that docs/reference/exports.md gives.
// With `csv.columns`, it writes those fields without their types, and drops the others.
class RowEncoder {
 public:
  // `csv` outlives the encoder. `database_columns` is the value of cdc::kColumnsHeader, or empty.
  RowEncoder(TableFormat format, const CsvSettings& csv, TableSchema table = {}, std::string_view database_columns = {});

  [[nodiscard]] const TableSchema& table() const { return table_; }
  // The first line of a CSV file, with its line break. Empty for other formats.
  [[nodiscard]] std::string header() const;
  // Gives each further field of the row a CSV column. Returns true if there was one. Throws RecordError above kCsvColumnsMax.
  bool extend_header(JsonValue row);

  // Whether the block's cells are those of the table's columns.
  [[nodiscard]] bool has_columns_of(const blocks::Template& shape) const;
  // Reads the next cell of each cursor. Needs has_columns_of().
  void append(std::span<blocks::Cursor> cursors, std::string& out);
  // Throws RecordError, with `out` unchanged, if the format cannot hold the row. `json_nulls` is the header sluice.json_nulls, or empty.
  void append(JsonValue row, std::string_view json_nulls, std::string& out);

 private:
  void add_column(TableColumn column);
  // The index of the column, or the number of columns. `expected` is tried first.
  [[nodiscard]] std::size_t find_column(std::string_view name, std::size_t expected) const;
  void read_cells(JsonValue row);
  void set_json_null(std::string_view name);
  void append_csv_row(std::string& out);
  void append_csv_text(std::string_view text, bool may_be_formula, std::string& out) const;
  void append_csv_cell(const Type& type, blocks::Cell cell, std::string& out);
  void append_json_row(std::string& out);
  void append_json_cell(const TableColumn& column, blocks::Cell cell, JsonWriter& json);
  // `out` is json.next_value().
  void append_document(const TableColumn& column, std::string_view text, std::string& out, JsonWriter& json);
  [[nodiscard]] bool append_array(TypeKind element, std::string_view text, std::string& out);
  [[nodiscard]] std::string_view as_hex(std::string_view binary);

  TableFormat format_;
  const CsvSettings& csv_;
  bool selects_fields_;
  TableSchema table_;
  std::map<std::string, std::size_t, std::less<>> indexes_;  // of the first column with each name
  std::vector<std::string> labels_;                          // the names as JSON strings
  std::set<std::string> verbatim_;                           // the columns whose documents keep their white space
  // The current row.
  std::vector<blocks::Cell> cells_;
  std::vector<bool> is_missing_;         // empty for the row of a block
  std::vector<std::string> nested_;      // the text of cells_ that are arrays or objects
  std::vector<JsonValue> other_fields_;  // without a column
  std::string scratch_;
  JsonDocument document_;
};

}  // namespace sluice::writers
