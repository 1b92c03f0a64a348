// SPDX-License-Identifier: Apache-2.0
// Finds the totals and notes among a sheet's rows by their shape, their sums and their formulas. The result is only advice: it changes
// neither the header nor the rows that are loaded.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "connectors/lib/containers/group_totals.hpp"
#include "connectors/lib/containers/sheet_cells.hpp"

namespace sluice::containers {

struct OddRows {
  std::vector<std::uint32_t> totals = {};  // the first ones that have data below them
  std::uint64_t total_count = 0;
  std::uint32_t first_below = 0;  // the rows below the data, or 0
  std::uint32_t last_below = 0;
  bool has_total_below = false;
  CellRange data = {};  // from the header to the last row of data

  void add_total(std::uint32_t row);
};

class OddRowFinder {
 public:
  // With `starts_with_header`, the first row is known to be the header. Otherwise it may be a title.
  explicit OddRowFinder(bool starts_with_header) : starts_with_header_(starts_with_header) {}

  // `cells` is not empty, and has no cell that is null or blank unless it is a total.
  void add(std::uint32_t row, std::span<const StoredCell> cells);
  [[nodiscard]] OddRows result() const;

 private:
  struct Column {
    std::uint64_t values = 0;  // cells other than text
    std::size_t longest_text = 0;
    std::uint64_t summands = 0;  // numbers other than 0
    double first = 0;            // the number in the first row of data
    double sum = 0;
    double odd_sum = 0;  // of the odd rows, which may have been data after all
    double largest = 0;  // by magnitude, after the first row of data
    bool is_used = false;
    bool has_text_below_value = false;

    [[nodiscard]] bool has_only_values() const { return values >= 2 && !has_text_below_value; }
  };
  // How a row compares with the data above it.
  struct Shape {
    std::size_t filled = 0;
    std::size_t values = 0;
    std::size_t clashes = 0;  // texts in columns of values
    std::size_t strays = 0;   // cells in unused columns
    bool has_label = false;   // its first cell is a clash
    bool has_formula = false;
  };
  enum class Total : std::uint8_t { kNo, kLikely, kCertain };

  [[nodiscard]] Shape shape_of(std::span<const StoredCell> cells);
  [[nodiscard]] Total find_total(std::span<const StoredCell> cells, const Shape& shape, bool differs) const;
  [[nodiscard]] bool is_note(std::span<const StoredCell> cells, const Shape& shape, bool is_apart) const;
  [[nodiscard]] bool starts_with_total() const;
  void begin_table(std::uint32_t row, std::span<const StoredCell> header);
  void add_data(std::uint32_t row, std::span<const StoredCell> cells, const Shape& shape);
  void use_column(std::uint32_t column);

  bool starts_with_header_;
  std::vector<Column> columns_;  // by their number
  std::vector<std::string> header_;
  std::uint64_t seen_rows_ = 0;
  std::uint32_t previous_row_ = 0;
  std::size_t widest_ = 0;
  // These describe the data.
  std::uint32_t first_row_ = 0;
  std::uint64_t rows_ = 0;
  std::uint64_t rows_with_values_ = 0;
  std::uint64_t cells_ = 0;
  std::size_t narrowest_ = SIZE_MAX;
  GroupTotals groups_;
  std::vector<GroupTotals::Number> numbers_;  // of the last row
  // These describe the odd rows since the last row of data.
  std::vector<std::uint32_t> pending_totals_;
  std::uint64_t pending_count_ = 0;
  bool is_apart_ = false;
  bool is_other_table_ = false;
  OddRows found_;
};

}  // namespace sluice::containers
