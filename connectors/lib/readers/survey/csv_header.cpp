// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <set>

#include "connectors/lib/readers/csv_types.hpp"
#include "connectors/lib/readers/plan/plan.hpp"
#include "connectors/lib/readers/survey/csv_layout.hpp"

namespace sluice::readers {
namespace {

constexpr std::size_t kTitleRowsMax = 100;
// More rows with several cells are probably a table of their own.
constexpr std::size_t kWideTitlesMax = 3;
// The rows below the first one that may be the real header.
constexpr std::size_t kLowerHeadersMax = 20;

std::string comparable_name(const std::string& name) {
  std::string letters = folded_name(name);
  std::erase_if(letters, [](char c) { return (c & 0x80) == 0 && !is_ascii_letter(c) && !is_ascii_digit(c); });
  return letters;
}

// The integers of a row, if it has no other values and they rise or fall throughout.
std::vector<std::int64_t> series_of(const SampleRow& row) {
  std::vector<std::int64_t> series;
  for (std::size_t column = 0; column < row.extent; ++column) {
    const std::string_view cell = trim_cell(row.cells[column]);
    if (row.shape(column) == CellShape::kInteger && cell.size() < 10)
      std::from_chars(cell.data(), cell.data() + cell.size(), series.emplace_back());
  }
  if (series.size() != row.values || series.empty()) return {};
  if (series.front() > series.back()) std::ranges::reverse(series);
  if (std::ranges::adjacent_find(series, std::greater_equal()) != series.end()) return {};
  return series;
}

bool is_year_cell(const SampleRow& row, std::size_t column) {
  if (row.shape(column) != CellShape::kInteger) return false;
  const std::string_view cell = trim_cell(row.cells[column]);
  return cell.size() == 4 && cell.substr(0, 2) >= "17" && cell <= "2100";
}

// Amounts can look like years, but are rarely so many or so close together.
bool names_years(const SampleRow& row) {
  std::size_t years = 0;
  for (std::size_t column = 0; column < row.extent; ++column) years += is_year_cell(row, column) ? 1 : 0;
  if (years != row.values || years < 2) return false;
  const std::vector<std::int64_t> series = series_of(row);
  return !series.empty() && (years > 4 || series.back() - series.front() <= 10 * (std::ssize(series) - 1));
}

bool names_percentiles(const SampleRow& row) {
  const auto is_round = [](const std::string& cell) { return cell.ends_with("0%") || cell.ends_with("5%") || cell == "99%"; };
  return row.values > 1 && static_cast<std::size_t>(std::ranges::count_if(row.cells, is_round)) == row.values;
}

class HeaderSearch {
 public:
  HeaderSearch(const LayoutQuestion& question, const CsvSample& sample)
      : question_(question), options_(question.options), sample_(sample), rows_(sample.rows), chosen_{.layout = sample.layout} {
    for (const std::string& name : question.expected) expected_.insert(comparable_name(name));
  }

  ChosenLayout run() && {
    if (!options_.columns.empty() && options_.header_line == 0) {
      use_no_header(0, options_.columns);
    } else if (rows_.empty()) {
      if (!question_.is_whole) throw Problem(1, "the file starts with too many empty rows; set csv.header_line");
      chosen_.layout.top_lines = question_.lines.size();
    } else if (options_.header_line > 0) {
      use_header(0);
    } else {
      search();
    }
    return std::move(chosen_);
  }

 private:
  enum class Role : std::uint8_t { kHeader, kData, kEither };

  void search() {
    const std::size_t first = is_expected(0) && rows_[0].cells.size() == sample_.width ? 0 : check_lower_headers(skip_titles());
    const SampleRow& row = rows_[first];
    const Role role = role_of(first);
    const bool has_title = !std::ranges::all_of(std::span(rows_).first(first), is_comment);
    if (role == Role::kEither || (role == Role::kData && has_title)) {
      throw Problem(row.line, "this line may be the header or the first row", {header_choice(first), data_choice(first)});
    }
    if (first > 0) {
      const std::uint64_t last = rows_[first - 1].last_line;
      chosen_.notes.push_back(last == 1 ? "Line 1 is skipped as a title." : fmt::format("Lines 1 to {} are skipped as a title.", last));
    }
    if (role == Role::kData) {
      chosen_.notes.push_back(
          fmt::format("There is no header, because line {} looks like the other rows; columns go by position.", row.line));
      return use_no_header(first, positional_names(first));
    }
    use_header(first);
    if (is_expected(first)) return;
    if (row.values > 0) {
      chosen_.notes.push_back(fmt::format("Line {} is the header, although it contains numbers.", row.line));
    } else if (sample_.labels(first) == 0 && rows_.size() > first + 1) {
      chosen_.is_header_assumed = true;
      chosen_.notes.push_back(fmt::format("Line {} is taken as the header.", row.line));
    }
  }

  [[nodiscard]] std::vector<std::string> column_names(std::vector<std::string> cells) const {
    for (std::size_t i = 0; i < cells.size(); ++i) {
      cells[i] = std::string(trim_cell(cells[i]));
      if (cells[i].empty()) cells[i] = i < question_.unnamed.size() ? question_.unnamed[i] : fmt::format("column_{}", i + 1);
    }
    rename_duplicates(cells);
    return cells;
  }

  static bool is_comment(const SampleRow& row) { return row.text.starts_with('#'); }

  [[nodiscard]] bool is_expected(std::size_t index) const {
    if (expected_.empty()) return false;
    const auto is_known = [&](const std::string& cell) { return !cell.empty() && expected_.contains(comparable_name(cell)); };
    return static_cast<std::size_t>(std::ranges::count_if(rows_[index].cells, is_known)) * 2 > rows_[index].filled;
  }

  [[nodiscard]] bool is_evident_header(std::size_t index) const {
    return is_expected(index) || (rows_[index].values == 0 ? sample_.labels(index) > 0 : role_of(index) == Role::kHeader);
  }

  // Whether the row has enough cells for most rows below it, and no names beyond their ends.
  [[nodiscard]] bool spans_table(std::size_t index) const {
    const SampleRow& row = rows_[index];
    if (row.cells.size() >= sample_.width) return row.extent <= sample_.width;
    const auto is_wider = [&](const SampleRow& other) { return other.extent > row.cells.size(); };
    return static_cast<std::size_t>(std::ranges::count_if(rows_, is_wider)) * 2 < sample_.fitting;
  }

  [[nodiscard]] bool may_be_title(std::size_t index) const {
    const SampleRow& row = rows_[index];
    if (!spans_table(index)) return true;
    if (index + 1 == rows_.size()) return false;
    if (row.filled > 1) {
      // A name can start with # too, so a comment as wide as the table needs another sign.
      const std::string& below = rows_[index + 1].text;
      const bool is_prose = below.starts_with("# ") || below.starts_with("##") || (is_padded(index) && !is_padded(index + 1));
      if (!is_prose && !is_expected(index + 1)) return false;
      std::size_t next = index;
      while (next + 1 < rows_.size() && is_comment(rows_[next]) && (next == index || rows_[next].values < 2)) ++next;
      return next > index && rows_[next].values == 0 && sample_.labels(next) > 0;
    }
    // pandas writes the header of a series as ",value".
    const bool is_above_data = rows_[index + 1].values > 0 && rows_[index + 1].line == row.last_line + 1 && !is_evident_header(index + 1);
    return !is_above_data || (sample_.width > 2 && row.values == 0);
  }

  // Returns the first row of the table.
  std::size_t skip_titles() {
    const auto has_several = [](const SampleRow& row) { return row.filled > 1; };
    const auto wide = static_cast<std::size_t>(std::ranges::find_if(rows_, has_several) - rows_.begin());
    if (sample_.width == 1 || wide == rows_.size()) return 0;
    std::size_t first = 0;
    while (first < rows_.size() && may_be_title(first)) ++first;
    if (first == 0 || first == rows_.size()) return 0;
    const auto titles = std::span(rows_).first(first);
    if (std::ranges::all_of(titles, is_comment) && (is_evident_header(first) || rows_[first].values > 0 || wide >= first)) return first;
    const bool is_apart = titles.back().last_line + 1 < rows_[first].line;
    const bool is_clear = is_evident_header(first) || (is_apart && rows_[first].values == 0);
    const auto count = static_cast<std::size_t>(std::ranges::count_if(titles, [](const SampleRow& row) { return row.filled != 1; }));
    const bool has_data = std::ranges::any_of(titles, [](const SampleRow& row) { return row.filled > 2 && row.values > 1; });
    if (count > 0 && (!is_clear || count > kWideTitlesMax || has_data)) {
      chosen_.other_headers = {rows_[first].values == 0 ? header_choice(first) : data_choice(first)};
      return static_cast<std::size_t>(std::ranges::find_if(titles, [](const SampleRow& row) { return row.filled != 1; }) - titles.begin());
    }
    const bool may_be_column = titles.back().cells.size() == 1 && (sample_.width == 2 || is_padded(first));
    // A padded title looks like a row whose other cells are empty.
    const bool may_be_row = spans_table(first - 1);
    const bool is_sparse = may_be_row && sample_.width == 2 && !is_apart && !is_expected(first) &&
                           !std::ranges::all_of(std::span(rows_).subspan(first), has_several);
    if (first > kTitleRowsMax || is_sparse || (!is_clear && (may_be_column || may_be_row || titles.back().shape(0) == CellShape::kEmpty))) {
      Choice top = header_choice(0);
      if (may_be_column)
        top = {"the file has one column", {top.options[0], delimiter_option(sample_.layout.delimiter == '|' ? '\t' : '|')}};
      throw Problem(rows_[first].line, "this line may be a row, or the header below a title",
                    {rows_[first].values == 0 ? header_choice(first) : data_choice(first), top});
    }
    return first;
  }

  // Looks for a better header below a row that leaves columns unnamed, or that is not directly above the values.
  std::size_t check_lower_headers(std::size_t first) {
    const SampleRow& upper = rows_[first];
    if (sample_.width == 1 || !spans_table(first)) return first;
    for (std::size_t index = first + 1; index < std::min(rows_.size(), first + kLowerHeadersMax); ++index) {
      const SampleRow& lower = rows_[index];
      if (lower.values > 1 || (lower.values > 0 && upper.filled * 2 > sample_.width)) break;
      if (lower.values > 0 || lower.filled < 2 || lower.cells == upper.cells) continue;
      std::size_t labels = 0;
      std::size_t unnamed = 0;
      for (std::size_t column = 0; column < lower.extent; ++column) {
        const bool is_label = sample_.is_label(index, column);
        if (is_label) ++labels;
        if (is_label && upper.shape(column) == CellShape::kEmpty) ++unnamed;
      }
      if (labels == 0) continue;
      const auto is_short = [&](const SampleRow& row) { return row.extent <= 2 && lower.filled > 2 && lower.filled == lower.extent; };
      const bool is_sentence = index == first + 1 && is_padded(first) && !is_padded(index);
      if (is_sentence || std::ranges::all_of(std::span(rows_).subspan(first, index - first), is_short)) return index;
      if (unnamed > 0 || upper.values > 0 || (first > 0 && is_comment(upper))) {
        throw Problem(upper.line, fmt::format("this line and line {} both look like a header", lower.line),
                      {joined_choice(first, index), header_choice(index), header_choice(first)});
      }
      if (labels > 1 || upper.text.starts_with("# "))
        chosen_.notes.push_back(fmt::format("Line {} is loaded as a row, although it looks like a second header{}.", lower.line,
                                            question_.unnamed.empty() ? "" : "; a range in --sheet can start with it, or leave it out"));
      break;
    }
    return first;
  }

  // Whether a value could belong to the column below it.
  [[nodiscard]] bool resembles_column(std::size_t index, std::size_t column) const {
    const SampleRow& row = rows_[index];
    const auto is_number = [](CellShape shape) { return shape == CellShape::kInteger || shape == CellShape::kFraction; };
    const bool is_year = is_year_cell(row, column);
    std::size_t alike = 0;
    std::size_t filled = 0;
    for (const SampleRow& below : std::span(rows_).subspan(index + 1)) {
      const CellShape shape = below.shape(column);
      if (shape > CellShape::kMissing) ++filled;
      if (is_year ? is_year_cell(below, column) : shape == row.shape(column) || (is_number(shape) && is_number(row.shape(column)))) ++alike;
    }
    return alike * 2 >= filled;
  }

  [[nodiscard]] bool labels_dates(std::size_t index) const {
    for (std::size_t column = 0; column < rows_[index].extent; ++column) {
      if (rows_[index + 1].shape(column) == CellShape::kTime && sample_.is_label(index, column)) return true;
    }
    return false;
  }

  [[nodiscard]] Role role_of(std::size_t index) const {
    const SampleRow& row = rows_[index];
    if (row.values == 0 || is_expected(index)) return Role::kHeader;
    // A running connector takes a line without plain numbers as the header. NumPy's rows have only numbers with exponents.
    const bool may_be_names = std::ranges::none_of(row.cells, is_number_or_date) && row.shape(0) != CellShape::kFraction;
    if (index + 1 == rows_.size()) return Role::kEither;
    std::size_t alike = 0;
    std::size_t years = 0;
    bool has_recurring_word = false;
    for (std::size_t column = 0; column < row.extent; ++column) {
      if (is_value(row.shape(column)) && resembles_column(index, column)) ++alike;
      if (is_year_cell(row, column)) ++years;
      has_recurring_word = has_recurring_word || (row.shape(column) == CellShape::kWord && sample_.recurs(index, column));
    }
    const std::size_t labels = sample_.labels(index);
    const std::vector<std::int64_t> series = series_of(row);
    const bool is_counting = series.size() > 1 && series.back() - series.front() + 1 == std::ssize(series);
    const bool is_unique_series = series.size() > 1 && series_of(rows_[index + 1]).size() != series.size();
    const bool has_only_dates = static_cast<std::size_t>(std::ranges::count(row.shapes, CellShape::kTime)) == row.values;
    if (alike == 0 && (may_be_names || has_only_dates || names_years(row))) return Role::kHeader;
    if (labels > 0) {
      // One word above numbers may stand for a missing one, but hardly in the first column, or if the row's numbers fit no column.
      const bool is_scale = names_years(row) || (series.size() > 2 && is_counting && is_unique_series);
      const bool is_decisive = labels > 1 || alike == 0 || sample_.is_label(index, 0) || labels_dates(index);
      return may_be_names || is_scale || is_decisive ? Role::kHeader : Role::kEither;
    }
    if (has_recurring_word && alike * 2 >= row.values) return Role::kData;
    if (may_be_names)
      return names_percentiles(row) && !std::ranges::all_of(std::span(rows_).subspan(index + 1), names_percentiles) ? Role::kHeader
                                                                                                                    : Role::kEither;
    if (is_unique_series && (names_years(row) || (is_counting && series.size() > 3))) return Role::kHeader;
    const bool has_corner = row.shape(0) == CellShape::kEmpty && rows_[index + 1].shape(0) != CellShape::kEmpty;
    const bool may_be_scale = is_counting || years == row.values || (is_unique_series && (series.size() > 2 || !is_value(row.shape(0))));
    return has_corner || (series.size() > 1 && may_be_scale) || alike * 2 <= row.values ? Role::kEither : Role::kData;
  }

  // A row typed as "a, b, c" shows that the spaces belong to the delimiter.
  [[nodiscard]] bool is_padded(std::size_t index) const {
    CsvParser parser(CsvDialect{.delimiter = sample_.layout.delimiter, .quoting = options_.quoting != Quoting::kNone});
    if (parser.parse(rows_[index].text) != CsvParser::Row::kComplete || parser.fields().size() < 2) return false;
    return std::ranges::all_of(std::span(parser.fields()).subspan(1), [](const std::string& cell) { return cell.starts_with(' '); });
  }

  [[nodiscard]] std::vector<std::string> positional_names(std::size_t index) const {
    const std::size_t count = sample_.width > 1 ? sample_.width : std::max<std::size_t>(1, rows_[index].cells.size());
    return column_names(question_.expected.size() == count ? question_.expected : std::vector<std::string>(count));
  }

  [[nodiscard]] Choice header_choice(std::size_t index) const {
    return {fmt::format("line {} is the header", rows_[index].line), {fmt::format("csv.header_line={}", rows_[index].line)}};
  }

  [[nodiscard]] Choice data_choice(std::size_t index) const {
    std::vector<std::string> names = positional_names(index);
    Choice choice{fmt::format("line {} is the first row", rows_[index].line), {}};
    if (index > 0) {
      choice.options = {header_choice(index - 1).options[0], delimiter_option(sample_.layout.delimiter)};
      // R omits the name of the first column.
      if (const std::vector<std::string>& above = rows_[index - 1].cells; above.size() + 1 == names.size() && above.size() > 1) {
        std::ranges::copy(above, names.begin() + 1);
        choice.when = "the header omits the first column";
      }
    }
    choice.options.push_back("csv.columns=" + json_list(column_names(names)));
    return choice;
  }

  [[nodiscard]] Choice joined_choice(std::size_t upper, std::size_t lower) const {
    std::vector<std::string> names(std::max(rows_[upper].extent, rows_[lower].extent));
    std::string_view group;
    for (std::size_t column = 0; column < names.size(); ++column) {
      if (rows_[upper].shape(column) != CellShape::kEmpty) group = trim_cell(rows_[upper].cells[column]);
      names[column] = fmt::format("{} {}", group, column < rows_[lower].extent ? trim_cell(rows_[lower].cells[column]) : "");
    }
    return {"both lines name the columns", {header_choice(lower).options[0], "csv.columns=" + json_list(column_names(names))}};
  }

  void use_header(std::size_t index) {
    const SampleRow& row = rows_[index];
    if (!row.problem.empty()) throw Problem(row.line, "the header cannot be read: " + row.problem, chosen_.other_headers);
    if (!std::ranges::all_of(question_.lines.subspan(row.line - 1, row.last_line - row.line + 1), &SampleLine::is_valid))
      throw Problem(row.line, "the header is not valid UTF-8", encoding_choices());
    CsvLayout& layout = chosen_.layout;
    layout.top_lines = row.last_line;
    layout.keeps_crlf = !question_.lines[row.last_line - 1].crlf;
    layout.is_padded = layout.is_padded || is_padded(index);
    const bool has_plain_row = index + 1 < rows_.size() && rows_[index + 1].extent > 1 &&
                               rows_[index + 1].text.find(std::string{layout.delimiter, ' '}) == std::string::npos;
    if (is_padded(index) && has_plain_row && options_.header_line == 0 && rows_[index + 1].values == 0 && !is_expected(index))
      throw Problem(row.line, "this line may be the header or a title", {header_choice(index), header_choice(index + 1)});
    std::vector<std::string> cells = row.cells;
    if (RowSplitter trimmed(layout, options_); trimmed.add(row.text, /*crlf=*/false, /*is_valid=*/true) == RowSplitter::Row::kCells) {
      cells.clear();
      for (const CsvCell& cell : trimmed.cells()) cells.emplace_back(cell.text);
    }
    layout.names = column_names(options_.columns.empty() ? cells : options_.columns);
    layout.cells_min = options_.columns.empty() ? std::min(row.extent, cells.size()) : options_.columns.size();
    if (layout.cells_min > 1) layout.header = cells;
    if (cells.size() == 1 && options_.delimiter == "auto")
      chosen_.other_headers.push_back({"the file has one column", {delimiter_option('\t')}});
    measure_rows(index + 1);
  }

  void use_no_header(std::size_t first, const std::vector<std::string>& names) {
    CsvLayout& layout = chosen_.layout;
    chosen_.has_header = false;
    layout.names = names;
    layout.cells_min = names.size();
    layout.keeps_crlf = true;
    if (options_.columns.empty()) {
      layout.top_lines = rows_[first].line - 1;
      layout.keeps_crlf = !question_.lines[rows_[first].last_line - 1].crlf;
      layout.is_padded = layout.is_padded || is_padded(first);
    }
    measure_rows(first);
  }

  void measure_rows(std::size_t first) {
    CsvLayout& layout = chosen_.layout;
    const auto body = std::span(rows_).subspan(first);
    const std::size_t width = layout.names.size();
    layout.usual_cells = width == 1 ? 1 : std::max(width, sample_.width);
    const auto ends_early = [&](const SampleRow& row) { return row.cells.size() == layout.usual_cells && row.extent < width; };
    layout.is_strict = options_.delimiter == "auto" && std::ranges::any_of(body, ends_early);
    if (layout.usual_cells > width && options_.columns.empty())
      chosen_.notes.emplace_back("The rows have more fields than the header; the surplus ones are empty and are left out.");
  }

  const LayoutQuestion& question_;
  const CsvOptions& options_;
  const CsvSample& sample_;
  const std::vector<SampleRow>& rows_;
  std::set<std::string> expected_;
  ChosenLayout chosen_;
};

}  // namespace

ChosenLayout choose_header(const LayoutQuestion& question, const CsvSample& sample) {
  return HeaderSearch(question, sample).run();
}

}  // namespace sluice::readers
