// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/survey/sheet_survey.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/json_writer.hpp>

#include "connectors/lib/readers/csv_types.hpp"
#include "connectors/lib/readers/plan/sheet_values.hpp"

namespace sluice::readers {
namespace {

constexpr std::size_t kOtherCellBytesMax = 80;

std::string unnamed_column(const SheetFacts& sheet, std::size_t index) {
  const bool has_number = index < sheet.columns.size() && sheet.columns[index].number != 0;
  return fmt::format("column_{}", has_number ? sheet.columns[index].number : index + 1);
}

std::string quoted_for_shell(std::string_view text) {
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? std::string(R"('\'')") : std::string(1, c);
  return word + '\'';
}

}  // namespace

void SheetColumn::add(const SheetColumn& other) {
  has_name = has_name || other.has_name;
  has_long_number = has_long_number || other.has_long_number;
  has_duration = has_duration || other.has_duration;
  has_blank = has_blank || other.has_blank;
  if (other_cell.empty()) other_cell = other.other_cell;
}

ChosenLayout choose_sheet_layout(const SheetFacts& sheet, InputLines& lines, const CsvOptions& options,
                                 const std::vector<std::string>& expected) {
  CsvOptions own = options;
  const std::uint32_t first_row = std::max(sheet.first_row != 0 ? sheet.first_row : options.header_line, 1U);
  if (sheet.first_row != 0) own.header_line = sheet.has_header ? sheet.first_row : 0;
  std::vector<std::string> unnamed;
  unnamed.reserve(sheet.columns.size());
  for (std::size_t i = 0; i < sheet.columns.size(); ++i) unnamed.push_back(unnamed_column(sheet, i));
  if (!sheet.has_header && own.columns.empty()) {
    for (std::size_t i = 0; i < unnamed.size(); ++i)
      own.columns.push_back(sheet.columns[i].name.empty() ? unnamed[i] : sheet.columns[i].name);
    rename_duplicates(own.columns);
  }
  const std::vector<SampleLine>& head = lines.sample(first_row);
  const CsvLayout dialect{.delimiter = '\t', .style = QuoteStyle::kEscapes, .keeps_crlf = false, .top_lines = first_row - 1};
  const LayoutQuestion question{head, lines.has_ended(), own, "", expected, dialect.style, /*is_declared_csv=*/true, unnamed};
  ChosenLayout chosen = choose_header(question, CsvSample(head, lines.has_ended(), dialect, own));
  chosen.layout.is_padded = false;
  return chosen;
}

std::string note_on_odd_rows(const SheetFacts& sheet, const ChosenLayout& chosen) {
  const SheetFacts::OddRows& odd = sheet.odd;
  // Otherwise the rows above the real header were taken for the data.
  if (odd.first_row <= chosen.layout.top_lines) return "";
  const bool is_one = odd.rows.find(' ') == std::string::npos;
  const std::string note = is_one ? fmt::format("Row {} looks like a total or a note, but is loaded as data", odd.rows)
                                  : fmt::format("Rows {} look like totals or notes, but are loaded as data", odd.rows);
  if (!chosen.has_header || odd.range_end.empty()) return note + '.';
  const std::string table = sheet.table.empty() || sheet.table == sheet.name ? "" : '=' + sheet.table;
  const std::string option = fmt::format("{}!{}{}{}{}", sheet.name, odd.first_column, chosen.layout.top_lines, odd.range_end, table);
  return fmt::format("{}; pass --sheet {} to leave {} out{}.", note, quoted_for_shell(option), is_one ? "it" : "them",
                     sheet.has_siblings ? ", and a --sheet for each other sheet that you need" : "");
}

SheetPass::SheetPass(const SheetFacts& sheet, const std::vector<std::string>& names)
    : columns_(names.size()), has_clock_(names.size()), rounded_(names.size()) {
  for (std::size_t i = 0; i < names.size(); ++i) {
    columns_[i].has_name = names[i] != unnamed_column(sheet, i);
    if (i >= sheet.columns.size()) continue;
    columns_[i].has_long_number = sheet.columns[i].has_long_number;
    columns_[i].has_duration = sheet.columns[i].has_duration;
  }
}

std::span<const CsvCell> SheetPass::add_row(std::span<const CsvCell> cells, const Place& place) {
  cells_.assign(cells.begin(), cells.end());
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    SheetColumn& column = columns_[i];
    const std::string_view text = cells[i].text;
    if (column.has_long_number) cells_[i].text = with_excel_digits(text, rounded_[i]);
    if (!text.empty() && text.front() <= ' ' && is_white_space(text)) {
      column.has_blank = true;
      cells_[i] = {.is_null = true};
    }
    if (!column.other_cell.empty() || cells_[i].is_null || text.empty() || is_missing_word(text)) continue;
    has_clock_[i] = is_duration_text(text);
    if (has_clock_[i]) continue;
    JsonWriter json(column.other_cell);
    json.begin_object().key("text").raw(json_quoted(text.substr(0, kOtherCellBytesMax)));
    json.key("file").raw(json_quoted(place.file_name())).key("line").number(place.line).end_object();
  }
  return cells_;
}

bool SheetPass::needs_every_row() const {
  return std::ranges::count(has_clock_, true) > 0 || std::ranges::any_of(columns_, &SheetColumn::has_long_number);
}

}  // namespace sluice::readers
