// SPDX-License-Identifier: Apache-2.0
// The setting `plan_file`: a survey's result, in which `sluice copy` has chosen the names and types.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <sluice/change/type.hpp>
#include <sluice/json_document.hpp>

#include "connectors/lib/readers/plan/row_splitter.hpp"
#include "connectors/lib/readers/plan/spellings.hpp"
#include "connectors/lib/readers/reader.hpp"

namespace sluice::readers {

// How the values of a column are written.
struct ColumnSpelling {
  TypeKind found = TypeKind::kString;  // the kind that the survey proposed
  char decimal_separator = '\0';       // '\0' if the values do not show it
  unsigned date_orders = kAnyOrder;
  bool is_iso = false;             // every value is an ISO 8601 date or timestamp
  bool is_plain = false;           // every value is a PlainNumber
  bool is_base64 = false;          // every value is a JSON string in base64
  bool is_free_form = false;       // nested or mixed JSON, for which a sink may know a better type
  bool has_missing_words = false;  // a word such as NA is null among the numbers

  [[nodiscard]] std::string to_json() const;
};

// What the values of a JSON or Parquet column stand for. See docs/internals/exports.md.
enum class ValueForm : std::uint8_t { kPlain, kJsonText, kNumber, kPadded, kInterval, kElapsed, kZonedTime, kLogPosition, kEra };

struct PlanColumn {
  std::string source = {};
  std::optional<std::string> name = {};  // nothing leaves the column out
  Type type = {};
  ColumnSpelling spelling = {};
  ValueForm form = ValueForm::kPlain;
  std::string original = {};  // the input column whose text, unless it is null, replaces the value
  // For a column of numbers: a text that may be an identifier is a bad row.
  bool rejects_padded = false;  // 007
  bool rejects_codes = false;   // +49 or 12E3
  bool is_undescribed = false;  // its cells are converted as `type` where they fit, and the sink infers its type
  // For the cells of sheets; see sheet_values.hpp.
  bool keeps_excel_digits = false;
  bool has_durations = false;
};

struct FileLayout {
  FileFormat format = FileFormat::kLines;  // kLines is JSON Lines
  std::string encoding = {};
  bool has_bad_rows = false;
  CsvLayout csv = {};
  std::string array_field = {};
  bool is_sheet = false;

  [[nodiscard]] std::string to_json() const;
};

// Immutable, so that all readers of a source share it.
class Plan {
 public:
  struct File {
    FileLayout layout;
    Options options;  // the connector's, with the file's format and encoding
  };

  // One of the files that the survey has selected.
  struct Input {
    std::size_t index;  // in the order of the load
    std::string path;   // to open
    std::string shown;
    std::string label;  // for the file column
    std::string stamp;
    std::uint64_t skipped_lines;  // a copy of a file's new rows lacks them
  };

  // Throws std::invalid_argument.
  Plan(std::string_view json, const Options& options);

  // `name` is what a Reader gets.
  [[nodiscard]] const File& file(std::string_view name) const;
  // By the name that a Reader gets. If there are any, the source reads only these.
  [[nodiscard]] const std::map<std::string, Input, std::less<>>& inputs() const { return inputs_; }
  // Null if there is none.
  [[nodiscard]] const Input* input(std::string_view name) const;
  // The column that gets the label of each row's input, or null.
  [[nodiscard]] const PlanColumn* file_column() const { return file_column_; }
  // Null if the survey has not seen the column.
  [[nodiscard]] const PlanColumn* column(std::string_view source) const;
  // The value of cdc::kTableSchemaHeader for JSON, Parquet and Avro.
  [[nodiscard]] const std::string& description() const { return description_; }
  [[nodiscard]] const std::string& table() const { return table_; }
  // The input columns with ValueForm::kJsonText.
  [[nodiscard]] std::vector<std::string> json_text_columns() const;
  // The input columns that have documents inside a list, map or struct, if the destination stores them so.
  [[nodiscard]] const std::vector<std::string>& nested_json_columns() const { return nested_json_columns_; }
  [[nodiscard]] bool writes_parquet() const { return writes_parquet_; }
  [[nodiscard]] bool changes_columns() const { return changes_columns_; }
  [[nodiscard]] bool keeps_bad_rows() const { return keeps_bad_rows_; }
  // Whether the destination needs `_sluice_original_NAME` in place of kJsonNullsHeader.
  [[nodiscard]] bool adds_originals() const { return adds_originals_; }

 private:
  std::map<std::string, PlanColumn, std::less<>> columns_;
  std::vector<File> layouts_;
  std::map<std::string, std::size_t, std::less<>> files_;  // those that do not have the first layout
  std::map<std::string, Input, std::less<>> inputs_;
  const PlanColumn* file_column_ = nullptr;
  std::string table_;
  std::string description_;
  std::vector<std::string> nested_json_columns_;
  bool writes_parquet_ = false;
  bool changes_columns_ = false;
  bool keeps_bad_rows_ = false;
  bool adds_originals_ = false;
};

// The value of cdc::kTableSchemaHeader.
[[nodiscard]] std::string describe_columns(const std::string& table, const std::vector<const PlanColumn*>& columns);

// Returns the options with the plan in that file, unless `path` is empty. Throws ConfigError.
[[nodiscard]] Options with_plan(Options options, const std::string& path);

// Throws std::invalid_argument.
[[nodiscard]] FileLayout read_file_layout(JsonValue layout);

// Bytes that are not UTF-8 become U+FFFD.
[[nodiscard]] std::string json_quoted(std::string_view text);
[[nodiscard]] std::string json_list(const std::vector<std::string>& texts);

}  // namespace sluice::readers
