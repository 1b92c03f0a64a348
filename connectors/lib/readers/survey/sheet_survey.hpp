// SPDX-License-Identifier: Apache-2.0
// What the survey of a sheet adds to that of CSV.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "connectors/lib/readers/survey/column_survey.hpp"
#include "connectors/lib/readers/survey/csv_layout.hpp"

namespace sluice::readers {

// What the sheets of a table show about one column.
struct SheetColumn {
  void add(const SheetColumn& other);

  bool has_name = false;
  bool has_long_number = false;
  bool has_duration = false;
  bool has_blank = false;       // a cell of white space, which looks empty and is null unless the column is text
  std::string other_cell = {};  // JSON of the first value that is no duration, or empty
};

// A range settles the header. `expected` is as for a LayoutQuestion. Throws Problem.
[[nodiscard]] ChosenLayout choose_sheet_layout(const SheetFacts& sheet, InputLines& lines, const CsvOptions& options,
                                               const std::vector<std::string>& expected);

// The note that suggests a range without the sheet's odd rows, or "".
[[nodiscard]] std::string note_on_odd_rows(const SheetFacts& sheet, const ChosenLayout& chosen);

// The columns of one sheet.
class SheetPass {
 public:
  SheetPass(const SheetFacts& sheet, const std::vector<std::string>& names);

  // Returns the cells as a column of decimals stores them. They are valid until the next call.
  [[nodiscard]] std::span<const CsvCell> add_row(std::span<const CsvCell> cells, const Place& place);
  // Whether rows that add nothing to a ColumnSurvey may still matter.
  [[nodiscard]] bool needs_every_row() const;
  [[nodiscard]] const SheetColumn& column(std::size_t index) const { return columns_[index]; }

 private:
  std::vector<SheetColumn> columns_;
  std::vector<bool> has_clock_;
  std::vector<CsvCell> cells_;
  std::vector<std::string> rounded_;
};

}  // namespace sluice::readers
