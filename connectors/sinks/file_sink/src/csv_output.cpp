// SPDX-License-Identifier: Apache-2.0
#include "csv_output.hpp"

#include <unordered_map>

#include <sluice/csv_writer.hpp>
#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>

namespace sluice::file_sink {

void CsvConfig::bind(Binding<CsvConfig>& b) {
  b.optional("columns", &CsvConfig::columns, std::vector<std::string>{}, {.min = 0, .max = 16'384},
             "The payload's top-level fields to write, in order. Required for `csv`.");
  b.optional("delimiter", &CsvConfig::delimiter, ",", {.min = 1, .max = 16}, "The character between fields.");
  b.optional("header", &CsvConfig::header, true, "Start each file with the column names.");
  b.optional("escape_formulas", &CsvConfig::escape_formulas, true, "Put an apostrophe before text that a spreadsheet would evaluate.");
}

std::string csv_header(const CsvConfig& config) {
  if (!config.header || config.columns.empty()) return {};
  std::string line;
  for (const std::string& column : config.columns) {
    append_csv_field(column, config.delimiter.front(), config.escape_formulas, line);
    line += config.delimiter;
  }
  line.back() = '\n';
  return line;
}

std::string csv_row(const CsvConfig& config, std::string_view payload) {
  JsonDocument document;
  std::unordered_map<std::string_view, JsonValue> fields;
  for (const JsonValue field : document.parse(payload)) fields[field.key()] = field;
  std::string row;
  bool any_found = false;
  for (const std::string& column : config.columns) {
    const JsonValue value = fields[column];
    any_found = any_found || value.exists();
    std::string text(value.text());
    if (value.kind() == JsonKind::kArray || value.kind() == JsonKind::kObject) value.append_json(text);
    append_csv_field(text, config.delimiter.front(), config.escape_formulas && value.kind() == JsonKind::kString, row);
    row += config.delimiter;
  }
  if (!any_found) {
    throw RecordError("file.no_payload", "the payload has none of the fields in csv.columns",
                      {.hint = "Check the column names. The payload must be a JSON object."});
  }
  row.pop_back();
  // Readers skip an empty line.
  if (row.empty()) row = "\"\"";
  return row;
}

}  // namespace sluice::file_sink
