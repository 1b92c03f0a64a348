// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/survey/first_row_header.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include <sluice/csv_writer.hpp>
#include <sluice/utf8.hpp>

namespace sluice::readers {
namespace {

constexpr std::uint32_t kHeaderSearchLines = 20;
constexpr const char* kQuoteAdvice = R"(; if the file has no quoting, set csv.quoting = "none", and for \" inside quotes, set csv.escape)";
constexpr const char* kNotUtf8 = "is not valid UTF-8; set `encoding`, for example to \"windows-1252\"";

std::ptrdiff_t count_filled(std::span<const std::string> cells) {
  return std::ranges::count_if(cells, [](const std::string& cell) { return !trim_cell(cell).empty(); });
}

}  // namespace

FirstRowHeader::FirstRowHeader(const CsvOptions& options, bool has_one_column)
    : options_(options),
      has_one_column_(has_one_column),
      delimiters_(options.delimiter == "auto" ? ",;\t|" : options.delimiter),
      layout_{.delimiter = delimiters_.front(), .is_simple = true} {
  if (options.header_line == 0) set_names(options.columns);
}

CsvDialect FirstRowHeader::dialect(char delimiter, bool padded) const {
  return {.delimiter = delimiter,
          .trim_spaces = padded,
          .quoting = options_.quoting != Quoting::kNone,
          .escape = options_.escape.empty() ? '\0' : options_.escape.front()};
}

void FirstRowHeader::add_line(std::string_view line, bool crlf) {
  is_open_ ? row_.append("\n").append(line) : row_.assign(line);
  layout_.keeps_crlf = !crlf;
  if (++lines_ < options_.header_line) return;
  // Excel's way to name the delimiter.
  if (lines_ == 1 && row_.starts_with("sep=") && is_csv_delimiter(row_.substr(4))) {
    delimiters_ = row_.substr(4);
    return;
  }
  if (row_.find_first_not_of(" \t,;|") == std::string::npos) return;
  if (++lines_searched_ > kHeaderSearchLines) require_header();
  std::string fitting;
  is_open_ = false;
  for (const char delimiter : delimiters_) {
    CsvParser parser(dialect(delimiter));
    const CsvParser::Row row = parser.parse(row_);
    if (parser.has_too_many_fields()) throw CsvError(fmt::format("the header in line {} has more columns than the limit of 16384", lines_));
    is_open_ = is_open_ || row == CsvParser::Row::kOpenQuote;
    const auto is_torn = [&](const std::string& cell) { return delimiters_.size() > 1 && cell.find('"') != std::string::npos; };
    if (row != CsvParser::Row::kComplete || count_filled(parser.fields()) < 2) continue;
    // Splitting inside another delimiter's quoted field leaves a quote in two cells.
    const bool splits_quotes = std::ranges::count_if(parser.fields(), is_torn) > 1 && std::ranges::any_of(delimiters_, [&](char other) {
                                 return other != delimiter && row_.find(std::string{other, '"'}) != std::string::npos;
                               });
    if (!splits_quotes) fitting += delimiter;
  }
  if (is_open_) return;
  if (fitting.empty() && options_.header_line == 0 && !has_one_column_) return skip_title();
  if (fitting.size() > 1) {
    throw CsvError(fmt::format("line {} can be split at {:?} or at {:?}; set csv.delimiter, or csv.header_line if it is not the header",
                               lines_, fitting[0], fitting[1]));
  }
  split_header((fitting.empty() ? delimiters_ : fitting).front());
}

void FirstRowHeader::split_header(char delimiter) {
  CsvParser parser(dialect(delimiter));
  if (parser.parse(row_) != CsvParser::Row::kComplete) throw CsvError(fmt::format("the header in line {} has a misplaced quote", lines_));
  // A header typed as "a, b, c" shows that the spaces belong to the delimiter.
  const std::vector<std::string>& cells = parser.fields();
  const bool padded =
      cells.size() > 1 && std::all_of(cells.begin() + 1, cells.end(), [](const std::string& cell) { return cell.starts_with(' '); });
  const bool follows_plain_line = last_title_line_ > 0 && last_title_line_ + 1 == lines_ && !title_has_comma_;
  if (follows_plain_line && delimiter == ',' && (padded || cells.size() == 2)) {
    throw CsvError(fmt::format("line {} may be the header, or a value with a comma in a single column; set csv.header_line", lines_));
  }
  layout_.delimiter = delimiter;
  layout_.is_padded = padded;
  layout_.needs_padding = padded && options_.header_line == 0;
  layout_.top_lines = lines_;
  parser = CsvParser(dialect(delimiter, padded));
  if (parser.parse(row_) != CsvParser::Row::kComplete) throw CsvError(fmt::format("the header in line {} has an open quote", lines_));
  set_header(parser.fields());
}

void FirstRowHeader::skip_title() {
  const std::size_t first = row_.starts_with("\"\"") ? 2 : 0;
  if (row_.find_first_of(delimiters_) == first) {
    throw CsvError(fmt::format("line {} may be a title, or a header whose first column has no name; set csv.header_line", lines_));
  }
  last_title_line_ = lines_;
  title_has_comma_ = row_.ends_with(',');
}

void FirstRowHeader::set_header(const std::vector<std::string>& cells) {
  if (!is_utf8(row_)) throw CsvError(fmt::format("the header in line {} {}", lines_, kNotUtf8));
  std::vector<std::string> names = options_.columns.empty() ? cells : options_.columns;
  while (!names.empty() && trim_cell(names.back()).empty()) names.pop_back();
  if (names.empty()) throw CsvError(fmt::format("the header in line {} has no names; set csv.columns", lines_));
  std::set<std::string> seen;
  for (std::size_t number = 1; std::string & name : names) {
    name = std::string(trim_cell(name));
    if (name.empty()) name = fmt::format("column_{}", number);
    ++number;
    if (options_.header_line == 0 && is_number_or_date(name)) {
      throw CsvError(fmt::format(
          "line {} may not be the header, because it contains \"{:.60}\"; set csv.header_line, or csv.columns if there is no header",
          lines_, name));
    }
    if (!options_.infer_types && !seen.insert(name).second) {
      throw CsvError(
          fmt::format("the header in line {} has the column \"{:.60}\" twice; set csv.header_line and csv.columns to rename the columns",
                      lines_, name));
    }
  }
  if (options_.infer_types) rename_duplicates(names);
  if (names.size() > 1) layout_.header = cells;
  set_names(std::move(names));
}

void FirstRowHeader::set_names(std::vector<std::string> names) {
  layout_.cells_min = layout_.usual_cells = names.size();
  layout_.names = std::move(names);
}

void FirstRowHeader::require_header() const {
  if (is_found() || lines_searched_ == 0) return;
  throw CsvHeaderMissing(fmt::format(
      "no header with two or more columns in the first {} lines; set csv.delimiter, or csv.header_line for a single column", lines_));
}

std::string FirstRowHeader::problem(const RowSplitter& splitter) const {
  using enum RowSplitter::Fault;
  const std::size_t fields = splitter.cells().size();
  switch (splitter.fault()) {
    case kWidth:
      if (lines_ == 0) return fmt::format("has {} fields, but csv.columns has {}; check csv.delimiter", fields, layout_.cells_min);
      return fmt::format("has {} fields, but the header in line {} has {}; if that line is not the header, set csv.header_line", fields,
                         lines_, layout_.cells_min);
    case kOpenQuote:
      return fmt::format("has a quote that is never closed{}", kQuoteAdvice);
    case kSeveralRows:
      return R"(has a quoted cell whose lines each look like a row; set csv.quoting to "none" if they are rows, otherwise to "double")";
    case kEncoding:
      return kNotUtf8;
    case kUnpadded:
      return fmt::format("has no spaces after its delimiters, unlike line {}, which may be a title; set csv.header_line", lines_);
    case kTooWide:
      return "has more fields than the limit of 16384";
    default:
      return fmt::format("has a misplaced quote{}", kQuoteAdvice);
  }
}

}  // namespace sluice::readers
