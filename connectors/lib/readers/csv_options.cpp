// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/csv_options.hpp"

#include <set>

#include <sluice/csv_writer.hpp>

namespace sluice::readers {

void CsvOptions::bind(Binding<CsvOptions>& b) {
  b.optional("delimiter", &CsvOptions::delimiter, "auto", {.min = 1, .max = 16},
             "One character, or `auto` to detect a comma, semicolon, tab or vertical bar in each file's header.");
  b.optional("header_line", &CsvOptions::header_line, 0, {0, 10'000},
             "Line number of the header. 0 takes the first row with two or more values.");
  b.optional("columns", &CsvOptions::columns, std::vector<std::string>{}, {.min = 0, .max = 16'384},
             "Column names for files without a header. With header_line, they replace the header's names.");
  b.optional("quoting", &CsvOptions::quoting, Quoting::kAuto,
             "`none` makes the quote an ordinary character. `auto` is `double`, but rejects a quoted cell that may be several TSV rows.");
  b.optional("escape", &CsvOptions::escape, "", {.min = 0, .max = 16}, "Escape character, such as the backslash of database exports.");
  b.optional("null_values", &CsvOptions::null_values, std::vector<std::string>{}, {.min = 0, .max = 64},
             "Unquoted cells that mean null, such as `NULL` or the empty string.");
  b.optional("keep_bad_rows", &CsvOptions::keep_bad_rows, false,
             "Deliver a malformed row as text with a `csv_error` header, instead of stopping the file there.");
  b.optional("infer_types", &CsvOptions::infer_types, false,
             "Read each file as a table: find the column types in a first pass, and deliver typed values with a schema header.");
  b.optional("survey", &CsvOptions::survey, false,
             "Read each file as `sluice copy` does: find its layout and its spellings of numbers and dates from all its rows.");
  b.optional("date_order", &CsvOptions::date_order, DateOrder::kAuto,
             "With `survey`, and for `sluice copy`: the order of a date such as 01/02/2026.");
  b.optional("decimal_separator", &CsvOptions::decimal_separator, DecimalSeparator::kAuto,
             "With `survey`, and for `sluice copy`: the decimal separator. The other character groups thousands.");
}

void CsvOptions::check(bool used) const {
  // The two spellings also apply to strings in other formats.
  if (!used && *this != CsvOptions{.date_order = date_order, .decimal_separator = decimal_separator})
    throw ConfigError("/csv", "the csv settings need format = \"csv\" or \"auto\"");
  if (delimiter != "auto" && !is_csv_delimiter(delimiter)) {
    throw ConfigError("/csv/delimiter", "the delimiter must be \"auto\", \"\\t\" or one punctuation character other than a quote");
  }
  if (!escape.empty() && (!is_csv_delimiter(escape) || escape == delimiter)) {
    throw ConfigError("/csv/escape", "the escape must be one punctuation character other than a quote or the delimiter",
                      "A doubled quote inside quotes needs no setting.");
  }
  if (std::set(columns.begin(), columns.end()).size() < columns.size()) throw ConfigError("/csv/columns", "a column is listed twice");
}

}  // namespace sluice::readers
