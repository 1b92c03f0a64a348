// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/plan/row_splitter.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace sluice::readers {
namespace {

CsvDialect dialect_of_layout(const CsvLayout& layout, const CsvOptions& options) {
  CsvDialect dialect{.delimiter = layout.delimiter,
                     .trim_spaces = layout.is_padded,
                     .quoting = options.quoting != Quoting::kNone && layout.style != QuoteStyle::kUnquoted,
                     .escape = options.escape.empty() ? '\0' : options.escape.front(),
                     .null_values = options.null_values};
  if (layout.style == QuoteStyle::kEscapedQuotes || layout.style == QuoteStyle::kEscapes) dialect.escape = '\\';
  if (options.infer_types) dialect.null_values.emplace_back();
  return dialect;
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

void swap_quote_characters(std::string& text) {
  for (char& c : text) c = c == '"' ? '\'' : c == '\'' ? '"' : c;
}

bool is_in_quotes(const CsvCell& cell) {
  return cell.text.size() > 1 && cell.text.starts_with('"') && cell.text.ends_with('"');
}

}  // namespace

RowSplitter::RowSplitter(const CsvLayout& layout, const CsvOptions& options)
    : layout_(layout), options_(options), scanner_(dialect_of_layout(layout, options)), parser_(dialect_of_layout(layout, options)) {}

RowSplitter::Row RowSplitter::add(std::string_view line, bool crlf, bool is_valid) {
  is_valid_ = is_valid && (is_valid_ || !is_open_);
  is_irregular_ = false;
  if (is_open_) {
    text_ = joined_.append("\n").append(line);
    return parse(line, crlf);
  }
  text_ = line;
  if (layout_.style != QuoteStyle::kApostrophes && scanner_.split(line, cells_)) return check();
  text_ = joined_.assign(line);
  return parse(line, crlf);
}

// Rewrites the two styles that the parser lacks.
std::string_view RowSplitter::for_parser(std::string_view line) {
  if (layout_.style == QuoteStyle::kApostrophes) {
    swap_quote_characters(rewritten_.assign(line));
    return rewritten_;
  }
  if (layout_.style != QuoteStyle::kEscapedQuotes) return line;
  rewritten_.clear();
  for (std::size_t at = 0; at < line.size(); ++at) {
    rewritten_ += line[at];
    if (line[at] != '\\') continue;
    const std::string_view rest = line.substr(at + 1);
    const bool is_null =
        (at == 0 || line[at - 1] == layout_.delimiter) && rest.substr(0, 2).substr(0, rest.substr(0, 2).find(layout_.delimiter)) == "N";
    if (is_null || rest.starts_with('"') || rest.starts_with('\\')) ++at;
    rewritten_ += line[at];
  }
  return rewritten_;
}

bool RowSplitter::is_kept_as_written(std::string_view cell) const {
  if (!cell.starts_with('"') || cell.find_first_not_of('"') == std::string_view::npos || std::ranges::count(cell, '"') < 2) return false;
  if (cell.find(layout_.delimiter) != std::string_view::npos) return false;
  for (std::size_t at = text_.find(cell); at != std::string_view::npos; at = text_.find(cell, at + 1)) {
    const std::size_t end = at + cell.size();
    const bool starts_cell = at == 0 || text_[at - 1] == layout_.delimiter || (layout_.is_padded && text_[at - 1] == ' ');
    if (starts_cell && (end == text_.size() || text_[end] == layout_.delimiter)) return true;
  }
  return false;
}

RowSplitter::Row RowSplitter::parse(std::string_view line, bool crlf) {
  const CsvParser::Row row = parser_.parse(for_parser(line));
  is_open_ = row == CsvParser::Row::kOpenQuote;
  if (is_open_ && crlf && layout_.keeps_crlf) parser_.keep_return();
  if (is_open_) return Row::kOpen;
  if (row == CsvParser::Row::kMalformed) return reject(parser_.has_too_many_fields() ? Fault::kTooWide : Fault::kQuote);
  const bool is_swapped = layout_.style == QuoteStyle::kApostrophes;
  if (is_swapped) {
    swapped_ = parser_.fields();
    std::ranges::for_each(swapped_, swap_quote_characters);
  }
  cells_.clear();
  for (const std::string& field : is_swapped ? swapped_ : parser_.fields())
    cells_.push_back({.text = field, .is_null = parser_.is_null(cells_.size())});
  if (options_.quoting != Quoting::kAuto || is_swapped || layout_.style == QuoteStyle::kUnquoted) return check();
  if (looks_like_several_rows(text_, layout_.delimiter, layout_.cells_min)) return reject(Fault::kSeveralRows);
  if (layout_.is_simple) return check();
  for (const CsvCell& cell : cells_) {
    if (!is_kept_as_written(cell.text)) continue;
    is_irregular_ = true;
    // The outer quotes of such a cell are probably not part of its value.
    if (is_in_quotes(cell) && (std::ranges::count(cell.text, '"') % 2 != 0 || cell.text.find("\\\"") != std::string_view::npos))
      return reject(Fault::kOddQuote);
  }
  return check();
}

RowSplitter::Row RowSplitter::check() {
  if (layout_.names.empty()) return Row::kCells;
  if (!is_valid_) return reject(Fault::kEncoding);
  if (layout_.style == QuoteStyle::kUnquoted && std::ranges::any_of(cells_, is_in_quotes)) return reject(Fault::kQuote);
  // Databases write the null of a single column as an empty line.
  if (cells_.empty() && layout_.usual_cells == 1 && options_.infer_types) cells_.push_back({.is_null = true});
  const bool has_nulls = options_.infer_types || !options_.null_values.empty() || options_.quoting == Quoting::kNone;
  if ((cells_.size() != layout_.cells_min || !has_nulls) && !has_filled(cells_)) return Row::kEmpty;
  return std::ranges::equal(cells_, layout_.header, {}, &CsvCell::text) ? Row::kHeader : check_width();
}

RowSplitter::Row RowSplitter::check_width() {
  const std::size_t width = layout_.names.size();
  const std::size_t count = cells_.size();
  if (count == layout_.cells_min && count == width && !layout_.needs_padding) return Row::kCells;
  if (count < layout_.cells_min || (count > width && !std::ranges::all_of(cells().subspan(width), is_white_space, &CsvCell::text)))
    return reject(Fault::kWidth);
  if (layout_.is_strict && count > layout_.usual_cells) return reject(Fault::kShifted);
  if (layout_.needs_padding && text_.find(std::string{layout_.delimiter, ' '}) == std::string_view::npos && has_filled(cells().subspan(1)))
    return reject(Fault::kUnpadded);
  if (count < width) cells_.resize(width, {.is_null = true});
  return Row::kCells;
}

RowSplitter::Row RowSplitter::abandon() {
  is_open_ = false;
  parser_ = CsvParser(dialect_of_layout(layout_, options_));
  return reject(Fault::kOpenQuote);
}

RowSplitter::Row RowSplitter::reject(Fault fault) {
  fault_ = fault;
  return Row::kBad;
}

bool RowSplitter::may_hide_rows() const {
  const std::string_view lines = text_.substr(0, text_.find_last_not_of('\n') + 1);
  const std::size_t first_end = lines.find('\n');
  if (first_end == std::string_view::npos || fault_ == Fault::kEncoding) return false;
  if (fault_ != Fault::kWidth && fault_ != Fault::kShifted) return true;
  // The quotes are paired, so only enough delimiters for a row in the lines between them are suspect.
  const std::string_view inner = lines.substr(first_end, lines.rfind('\n') - first_end);
  return !inner.empty() && static_cast<std::size_t>(std::ranges::count(inner, layout_.delimiter)) + 1 >= layout_.cells_min;
}

std::string RowSplitter::problem() const {
  const char* const plural = cells_.size() == 1 ? "" : "s";
  switch (fault_) {
    case Fault::kWidth:
      if (layout_.top_lines == 0) return fmt::format("the row has {} field{} instead of {}", cells_.size(), plural, layout_.cells_min);
      return fmt::format("the row has {} field{}, but the header in line {} has {}", cells_.size(), plural, layout_.top_lines,
                         layout_.cells_min);
    case Fault::kShifted:
      return fmt::format("the row has {} fields, but the other rows have {}", cells_.size(), layout_.usual_cells);
    case Fault::kQuote:
      return "the row has a misplaced quote";
    case Fault::kOddQuote:
      return "a quoted cell contains a quote that is not doubled";
    case Fault::kOpenQuote:
      return "the row has a quote that is never closed";
    case Fault::kSeveralRows:
      return "the row has a quoted cell whose lines each look like a row";
    case Fault::kEncoding:
      return "the row is not valid UTF-8";
    case Fault::kUnpadded:
      return "the row has no spaces after its delimiters";
    case Fault::kTooWide:
      break;
  }
  return "the row has more fields than the limit of 16384";
}

}  // namespace sluice::readers
