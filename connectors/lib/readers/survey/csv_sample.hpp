// SPDX-License-Identifier: Apache-2.0
// The first rows of a CSV file, as one candidate dialect splits them.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "connectors/lib/readers/plan/row_splitter.hpp"
#include "connectors/lib/readers/survey/survey_input.hpp"

namespace sluice::readers {

enum class CellShape : std::uint8_t { kEmpty, kMissing, kWord, kBoolean, kInteger, kFraction, kTime, kFigure };

// kMissing is a word such as N/A. kFigure is any other mixture of digits and signs, such as $5 or 10:30.
[[nodiscard]] CellShape shape_of_cell(std::string_view text);
[[nodiscard]] inline bool is_value(CellShape shape) {
  return shape > CellShape::kWord;
}

struct SampleRow {
  std::uint64_t line = 0;
  std::uint64_t last_line = 0;
  std::string text = {};
  std::string problem = {};  // a row with a problem has no cells
  std::vector<std::string> cells = {};
  std::vector<CellShape> shapes = {};
  std::size_t filled = 0;
  std::size_t extent = 0;  // the cells up to the last filled one
  std::size_t values = 0;

  [[nodiscard]] CellShape shape(std::size_t column) const { return column < shapes.size() ? shapes[column] : CellShape::kEmpty; }
};

struct CsvSample {
  // Splits the lines after dialect.top_lines. `is_whole` says that no line follows them.
  CsvSample(std::span<const SampleLine> lines, bool is_whole, CsvLayout dialect, const CsvOptions& options);

  // Whether nearly all cells of the column below that row are values.
  [[nodiscard]] bool has_values_below(std::size_t row, std::size_t column) const;
  // Whether a cell is a word above a column of values.
  [[nodiscard]] bool is_label(std::size_t row, std::size_t column) const;
  [[nodiscard]] std::size_t labels(std::size_t row) const;
  [[nodiscard]] bool recurs(std::size_t row, std::size_t column) const;

  CsvLayout layout;
  std::vector<SampleRow> rows;  // without the empty ones
  std::size_t width = 1;        // the most common number of cells above one
  std::size_t fitting = 0;      // the rows of that width
  std::size_t first_fitting = 0;
  std::size_t broken = 0;  // rows with a problem
  std::size_t torn = 0;    // cells that start or end with an unpaired quote
  std::size_t values = 0;
};

}  // namespace sluice::readers
