// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/survey/csv_sample.hpp"

#include <algorithm>
#include <map>

#include "connectors/lib/readers/csv_types.hpp"
#include "connectors/lib/readers/plan/spellings.hpp"

namespace sluice::readers {
namespace {

void fill_sample_row(std::span<const CsvCell> cells, SampleRow& row) {
  row.cells.reserve(cells.size());
  row.shapes.reserve(cells.size());
  for (const CsvCell& cell : cells) {
    const CellShape shape = cell.is_null && !cell.text.empty() ? CellShape::kMissing : shape_of_cell(cell.text);
    row.cells.emplace_back(cell.text);
    row.shapes.push_back(shape);
    if (shape == CellShape::kEmpty) continue;
    ++row.filled;
    row.extent = row.cells.size();
    if (is_value(shape)) ++row.values;
  }
}

bool is_torn_cell(const std::string& cell) {
  const std::string_view text = trim_cell(cell);
  return text.starts_with('"') != text.ends_with('"') && std::ranges::count(text, '"') % 2 != 0;
}

}  // namespace

CellShape shape_of_cell(std::string_view text) {
  using enum CellShape;
  text = trim_cell(text);
  if (is_white_space(text)) return kEmpty;
  if (const auto number = read_plain_number(text)) return number->scale == 0 ? kInteger : kFraction;
  if (std::ranges::none_of(text, is_ascii_digit)) {
    for (const std::string_view word : {"NA", "N/A", "n/a", "#N/A", "NaN", "nan", "NULL", "null", "None", "\\N", "-", "--", "?", "."}) {
      if (text == word) return kMissing;
    }
    return is_boolean_word(text) ? kBoolean : kWord;
  }
  if (read_spelt_time(text)) return kTime;
  if (read_spelt_number(text, '.') || read_spelt_number(text, ',')) return kFraction;
  return text.find_first_not_of("0123456789.,+-/: %$£€()") == std::string_view::npos ? kFigure : kWord;
}

CsvSample::CsvSample(std::span<const SampleLine> lines, bool is_whole, CsvLayout dialect, const CsvOptions& options)
    : layout(std::move(dialect)) {
  RowSplitter splitter(layout, options);
  std::map<std::size_t, std::size_t> widths;
  for (std::uint64_t first = layout.top_lines + 1, number = first; number <= lines.size(); ++number) {
    RowSplitter::Row found = splitter.add(lines[number - 1].text, lines[number - 1].crlf, /*is_valid=*/true);
    if (splitter.is_open() && number == lines.size() && (is_whole || rows.empty())) found = splitter.abandon();
    if (splitter.is_open()) continue;
    SampleRow row{.line = std::exchange(first, number + 1), .last_line = number, .text = std::string(splitter.text())};
    if (found == RowSplitter::Row::kBad) {
      row.problem = splitter.problem();
      ++broken;
    } else {
      fill_sample_row(splitter.cells(), row);
      if (row.filled == 0) continue;
    }
    torn += static_cast<std::size_t>(std::ranges::count_if(row.cells, is_torn_cell)) + (splitter.is_irregular() ? 1 : 0);
    values += row.values;
    ++widths[row.cells.size()];
    rows.push_back(std::move(row));
  }
  for (std::size_t index = 0; index < rows.size(); ++index) {
    const std::size_t count = rows[index].cells.size();
    if (count < 2 || widths[count] <= fitting) continue;
    width = count;
    fitting = widths[count];
    first_fitting = index;
  }
}

bool CsvSample::has_values_below(std::size_t row, std::size_t column) const {
  std::size_t found = 0;
  std::size_t words = 0;
  for (const SampleRow& below : std::span(rows).subspan(row + 1)) {
    if (is_value(below.shape(column))) ++found;
    if (below.shape(column) == CellShape::kWord && below.cells != rows[row].cells) ++words;
  }
  return found > 0 && found >= 4 * words;
}

bool CsvSample::recurs(std::size_t row, std::size_t column) const {
  return std::ranges::any_of(std::span(rows).subspan(row + 1), [&](const SampleRow& below) {
    return column < below.cells.size() && below.cells[column] == rows[row].cells[column] && below.cells != rows[row].cells;
  });
}

bool CsvSample::is_label(std::size_t row, std::size_t column) const {
  return rows[row].shape(column) == CellShape::kWord && has_values_below(row, column) && !recurs(row, column);
}

std::size_t CsvSample::labels(std::size_t row) const {
  std::size_t count = 0;
  for (std::size_t column = 0; column < rows[row].extent; ++column) count += is_label(row, column) ? 1 : 0;
  return count;
}

}  // namespace sluice::readers
