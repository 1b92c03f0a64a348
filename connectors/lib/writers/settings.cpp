// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/writers/settings.hpp"

#include <sluice/csv_writer.hpp>
#include <sluice/outcome.hpp>

namespace sluice::writers {

void CsvSettings::bind(Binding<CsvSettings>& b) {
  b.optional("columns", &CsvSettings::columns, std::vector<std::string>{}, {.min = 0, .max = kCsvColumnsMax},
             "The top-level fields to write, in order. By default, all fields are written.");
  b.optional("delimiter", &CsvSettings::delimiter, ",", {.min = 1, .max = 16}, "The character between fields.");
  b.optional("header", &CsvSettings::header, true, "Start each file with the column names.");
  b.optional("escape_formulas", &CsvSettings::escape_formulas, true, "Put an apostrophe before text that a spreadsheet would evaluate.");
}

void CsvSettings::check() const {
  if (!is_csv_delimiter(delimiter))
    throw ConfigError("/csv/delimiter", R"(the delimiter must be "\t" or one punctuation character other than a quote)");
}

}  // namespace sluice::writers
