// SPDX-License-Identifier: Apache-2.0
// Compares the fast CSV code with the SDK's general parsers. The fuzzer uses it too.
#pragma once

#include <algorithm>
#include <cstdlib>

#include <sluice/values/times.hpp>

#include "connectors/lib/readers/csv_scanner.hpp"
#include "connectors/lib/readers/survey/column_survey.hpp"

namespace sluice::file_source {

// The bits of `variant` choose the dialect.
inline bool scanner_agrees_with_parser(std::string_view line, std::size_t variant) {
  const CsvDialect dialect{.delimiter = (variant & 1) != 0 ? '\t' : ',',
                           .quoting = (variant & 2) == 0,
                           .escape = (variant & 4) != 0 ? '\\' : '\0',
                           .null_values = (variant & 8) != 0 ? std::vector<std::string>{"", "N"} : std::vector<std::string>{}};
  readers::CsvScanner scanner(dialect);
  std::vector<readers::CsvCell> cells(line.size() % 5, {.text = "of the last row", .is_null = true});
  if (!scanner.split(line, cells)) return true;
  CsvParser parser(dialect);
  if (parser.parse(line) != CsvParser::Row::kComplete || parser.fields().size() != cells.size()) return false;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    if (cells[i].text != parser.fields()[i] || cells[i].is_null != parser.is_null(i)) return false;
  }
  return true;
}

inline TypeKind parsed_kind(std::string_view text) {
  using enum TypeKind;
  if (const auto number = values::split_number(text, values::NumberSyntax::kJson)) {
    if (number->written_exponent || (number->negative && number->count == 0)) return kString;
    if (number->written_scale > 30 || std::max<std::int64_t>(number->whole_digits(), 1) + number->written_scale > 38) return kString;
    return number->written_scale == 0 && values::parse_integer(text.substr(number->negative ? 1 : 0)) ? kInt64 : kDecimal;
  }
  if (text.size() < 10 || text[4] != '-' || text.starts_with("0000") || text.back() == 'C' || text.back() == 'z') return kString;
  const auto moment = values::parse_moment(text);
  if (!moment) return kString;
  if (!moment->has_clock) return kDate;
  if (text.size() < 19 || text[10] == 't' || text[16] != ':' || text.substr(11, 2) == "24") return kString;
  const std::size_t zone = moment->offset ? text.find_last_of("Z+-") : text.size();
  if (zone > 26 || text.size() - zone > 6) return kString;
  if (!moment->offset) return kTimestamp;
  return std::abs(*moment->offset) / 3600 <= 14 ? kTimestampTz : kString;
}

inline bool inference_agrees_with_parsers(std::string_view text) {
  readers::ColumnSurvey column(/*is_simple=*/true);
  column.add(readers::CsvCell{.text = text}, {});
  const TypeKind kind = column.conclude({}, {.infer_types = true, .decimal_separator = readers::DecimalSeparator::kPoint}).type.kind;
  return text.empty() || kind == TypeKind::kBool || kind == parsed_kind(text);
}

}  // namespace sluice::file_source
