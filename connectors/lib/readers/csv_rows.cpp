// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/csv_rows.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <span>

#include <sluice/csv_writer.hpp>
#include <sluice/json_document.hpp>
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

bool is_number_or_date(std::string_view cell) {
  return cell.find_first_of("0123456789") != std::string_view::npos &&
         cell.find_first_not_of("0123456789.,+-/: ") == std::string_view::npos;
}

// Databases separate with tabs or vertical bars without quoting. A cell that starts with a quote then swallows the rows up to the next
// quote.
bool looks_like_several_rows(std::string_view row, char delimiter, std::size_t columns) {
  if ((delimiter != '\t' && delimiter != '|') || columns < 2) return false;
  std::size_t rows = 0;
  for (std::size_t start = 0, end = 0; start < row.size(); start = end + 1) {
    end = std::min(row.find('\n', start), row.size());
    const std::string_view line = row.substr(start, end - start);
    if (line.empty()) continue;
    if (line.size() == row.size() || std::ranges::count(line, delimiter) + 1 < static_cast<std::ptrdiff_t>(columns)) return false;
    ++rows;
  }
  return rows > 1;
}

// Ignores case, as MySQL and most query engines do. A new name never takes that of a later column.
void rename_duplicates(std::vector<std::string>& names) {
  std::set<std::string> taken;
  for (const std::string& name : names) taken.insert(folded_name(name));
  std::map<std::string, std::size_t> uses;
  for (std::string& name : names) {
    std::size_t& number = uses[folded_name(name)];
    if (++number == 1) continue;
    while (!taken.insert(folded_name(fmt::format("{}_{}", name, number))).second) ++number;
    name = fmt::format("{}_{}", name, number);
  }
}

CsvRows::CsvRows(const CsvOptions& options, CsvTable* table)
    : options_(options),
      table_(table),
      null_values_(options.null_values),
      delimiters_(options.delimiter == "auto" ? ",;\t|" : options.delimiter) {
  if (table != nullptr) null_values_.emplace_back();
  if (options.columns.empty() || options.header_line > 0) return;
  names_ = options.columns;
  if (table != nullptr) table->set_header(names_);
  prepare_members();
  set_dialect(delimiters_.front(), /*padded=*/false);
}

void CsvRows::set_dialect(char delimiter, bool padded) {
  delimiter_ = delimiter;
  parser_.emplace(dialect(delimiter, padded));
  scanner_ = CsvScanner(dialect(delimiter, padded));
}

CsvDialect CsvRows::dialect(char delimiter, bool padded) const {
  return {.delimiter = delimiter,
          .trim_spaces = padded,
          .quoting = options_.quoting != Quoting::kNone,
          .escape = options_.escape.empty() ? '\0' : options_.escape.front(),
          .null_values = null_values_};
}

CsvRows::Step CsvRows::add_line(std::string_view line, bool crlf) {
  problem_.clear();
  if (open_) {
    row_.append("\n").append(line);
  } else {
    row_.assign(line);
    kept_returns_ = 0;
  }
  if (!has_header()) {
    keeps_crlf_ = !crlf;
    return find_header();
  }
  if (!open_ && scanner_.split(row_, cells_)) return convert();
  const CsvParser::Row row = parser_->parse(line);
  open_ = row == CsvParser::Row::kOpenQuote;
  if (open_ && crlf && keeps_crlf_) {
    parser_->keep_return();
    ++kept_returns_;
  }
  if (open_) return Step::kPending;
  if (parser_->has_too_many_fields()) return reject("has more fields than the limit of 16384");
  if (row == CsvParser::Row::kMalformed) return reject(fmt::format("has a misplaced quote{}", kQuoteAdvice));
  if (options_.quoting == Quoting::kAuto && looks_like_several_rows(row_, delimiter_, names_.size())) {
    return reject(
        R"(has a quoted cell whose lines each look like a row; set csv.quoting to "none" if they are rows, otherwise to "double")");
  }
  cells_.clear();
  for (const std::string& field : parser_->fields()) cells_.push_back({.text = field, .is_null = parser_->is_null(cells_.size())});
  return convert();
}

// With null markers or without quoting, a row of empty cells is a row of a table, not a spreadsheet's padding.
bool CsvRows::is_empty_row() const {
  if (null_values_.empty() && options_.quoting != Quoting::kNone) return !has_filled(cells_);
  return cells_.size() != names_.size() && !has_filled(cells_);
}

CsvRows::Step CsvRows::find_header() {
  if (++lines_ < options_.header_line) return Step::kPending;
  // Excel's way to name the delimiter.
  if (lines_ == 1 && row_.starts_with("sep=") && is_csv_delimiter(row_.substr(4))) {
    delimiters_ = row_.substr(4);
    return Step::kPending;
  }
  if (row_.find_first_not_of(" \t,;|") == std::string::npos) return Step::kPending;
  if (++lines_searched_ > kHeaderSearchLines) require_header();
  std::string fitting;
  open_ = false;
  for (const char delimiter : delimiters_) {
    CsvParser parser(dialect(delimiter));
    const CsvParser::Row row = parser.parse(row_);
    if (parser.has_too_many_fields()) throw CsvError(fmt::format("the header in line {} has more columns than the limit of 16384", lines_));
    open_ = open_ || row == CsvParser::Row::kOpenQuote;
    const auto is_torn = [&](const std::string& cell) { return delimiters_.size() > 1 && cell.find('"') != std::string::npos; };
    if (row != CsvParser::Row::kComplete || count_filled(parser.fields()) < 2) continue;
    // Splitting inside another delimiter's quoted field leaves a quote in two cells.
    const bool splits_quotes = std::ranges::count_if(parser.fields(), is_torn) > 1 && std::ranges::any_of(delimiters_, [&](char other) {
                                 return other != delimiter && row_.find(std::string{other, '"'}) != std::string::npos;
                               });
    if (!splits_quotes) fitting += delimiter;
  }
  if (open_) return Step::kPending;
  if (fitting.empty() && options_.header_line == 0 && (table_ == nullptr || !table_->has_one_column)) {
    skip_title();
    return Step::kPending;
  }
  if (fitting.size() > 1) {
    throw CsvError(fmt::format("line {} can be split at {:?} or at {:?}; set csv.delimiter, or csv.header_line if it is not the header",
                               lines_, fitting[0], fitting[1]));
  }
  const char delimiter = (fitting.empty() ? delimiters_ : fitting).front();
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
  if (padded && options_.header_line == 0) padded_delimiter_ = {delimiter, ' '};
  set_dialect(delimiter, padded);
  if (parser_->parse(row_) != CsvParser::Row::kComplete) throw CsvError(fmt::format("the header in line {} has an open quote", lines_));
  set_header(parser_->fields());
  return Step::kSkip;
}

void CsvRows::skip_title() {
  const std::size_t first = row_.starts_with("\"\"") ? 2 : 0;
  if (row_.find_first_of(delimiters_) == first) {
    throw CsvError(fmt::format("line {} may be a title, or a header whose first column has no name; set csv.header_line", lines_));
  }
  last_title_line_ = lines_;
  title_has_comma_ = row_.ends_with(',');
}

void CsvRows::set_header(const std::vector<std::string>& cells) {
  if (!is_utf8(row_)) throw CsvError(fmt::format("the header in line {} {}", lines_, kNotUtf8));
  header_cells_ = cells;
  names_ = options_.columns.empty() ? cells : options_.columns;
  while (!names_.empty() && trim_cell(names_.back()).empty()) names_.pop_back();
  std::set<std::string> seen;
  for (std::size_t number = 1; std::string & name : names_) {
    name = std::string(trim_cell(name));
    if (name.empty()) name = fmt::format("column_{}", number);
    ++number;
    if (options_.header_line == 0 && is_number_or_date(name)) {
      throw CsvError(fmt::format(
          "line {} may not be the header, because it contains \"{:.60}\"; set csv.header_line, or csv.columns if there is no header",
          lines_, name));
    }
    if (table_ == nullptr && !seen.insert(name).second) {
      throw CsvError(
          fmt::format("the header in line {} has the column \"{:.60}\" twice; set csv.header_line and csv.columns to rename the columns",
                      lines_, name));
    }
  }
  if (table_ != nullptr) {
    rename_duplicates(names_);
    table_->set_header(names_);
  }
  prepare_members();
}

void CsvRows::prepare_members() {
  for (const std::string& name : names_) {
    std::string& member = members_.emplace_back(members_.empty() ? "" : ",");
    append_json_string(name, member);
    member += ':';
  }
}

void CsvRows::require_header() const {
  if (has_header() || lines_searched_ == 0) return;
  throw CsvHeaderMissing(fmt::format(
      "no header with two or more columns in the first {} lines; set csv.delimiter, or csv.header_line for a single column", lines_));
}

// Concatenated files repeat their header. In a table of text only, such a row may be data.
bool CsvRows::is_repeated_header() const {
  if (names_.size() < 2 || !std::ranges::equal(cells_, header_cells_, {}, &CsvCell::text)) return false;
  return table_ == nullptr || table_->is_surveying || table_->has_typed_column();
}

CsvRows::Step CsvRows::convert() {
  // Databases write the null of a single column as an empty line.
  if (table_ != nullptr && names_.size() == 1 && cells_.empty()) cells_.push_back({.is_null = true});
  if (is_empty_row() || is_repeated_header()) return Step::kSkip;
  if (!is_utf8(row_)) return reject(kNotUtf8);
  if (cells_.size() < names_.size() || has_filled(std::span(cells_).subspan(names_.size()))) {
    if (lines_ == 0) return reject(fmt::format("has {} fields, but csv.columns has {}; check csv.delimiter", cells_.size(), names_.size()));
    return reject(fmt::format("has {} fields, but the header in line {} has {}; if that line is not the header, set csv.header_line",
                              cells_.size(), lines_, names_.size()));
  }
  if (!padded_delimiter_.empty() && row_.find(padded_delimiter_) == std::string::npos && has_filled(std::span(cells_).subspan(1))) {
    return reject(fmt::format("has no spaces after its delimiters, unlike line {}, which may be a title; set csv.header_line", lines_));
  }
  if (table_ != nullptr) table_->add_row(names_, std::span(cells_).first(names_.size()));
  return Step::kRow;
}

inline blocks::Cell CsvRows::json_cell(std::size_t index) const {
  const CsvCell& cell = cells_[index];
  if (table_ != nullptr) return table_->column(index).json_cell(cell);
  return cell.is_null ? blocks::Cell{} : blocks::Cell{blocks::CellKind::kQuoted, cell.text};
}

void CsvRows::add_cells(blocks::Builder& builder) const {
  for (std::size_t i = 0, count = names_.size(); i < count; ++i) {
    const blocks::Cell cell = json_cell(i);
    builder.add(i, cell.kind, cell.text);
  }
}

std::string_view CsvRows::text() {
  if (!problem_.empty()) return row_;
  json_ = '{';
  for (std::size_t i = 0; i < names_.size(); ++i) {
    json_ += members_[i];
    if (const blocks::Cell cell = json_cell(i); cell.kind == blocks::CellKind::kQuoted) {
      append_json_string(cell.text, json_);
    } else {
      json_ += cell.kind == blocks::CellKind::kNull ? "null" : cell.text;
    }
  }
  return json_ += '}';
}

CsvRows::Step CsvRows::abandon_row() {
  require_header();
  open_ = false;
  return reject(fmt::format("has a quote that is never closed{}", kQuoteAdvice));
}

CsvRows::Step CsvRows::reject(std::string problem) {
  problem_ = std::move(problem);
  return Step::kBadRow;
}

}  // namespace sluice::readers
