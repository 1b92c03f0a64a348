// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::containers {

inline constexpr std::uint32_t kSheetColumnsMax = 16'384;
// Excel allows 1,048,576, and other writers more.
inline constexpr std::uint32_t kSheetRowsMax = 100'000'000;
inline constexpr std::uint32_t kHeaderRowsMax = 20;

// "AB" for 28.
[[nodiscard]] std::string column_letters(std::uint32_t column);

// Rows and columns count from 1.
struct CellPlace {
  std::uint32_t row = 0;
  std::uint32_t column = 0;

  // Reads B7, B or 7, with or without dollar signs. The missing part is 0.
  [[nodiscard]] static std::optional<CellPlace> parse(std::string_view text);

  // "B7", for example.
  [[nodiscard]] std::string text() const;
  friend auto operator<=>(const CellPlace&, const CellPlace&) = default;
};

// A rectangle of cells, with both corners. The default is the whole sheet.
struct CellRange {
  CellPlace first = {1, 1};
  CellPlace last = {kSheetRowsMax, kSheetColumnsMax};

  // Reads A3:F20, A3:F, A:F or 3:20, with or without dollar signs. Returns nothing for other text, or if the corners are reversed.
  [[nodiscard]] static std::optional<CellRange> parse(std::string_view text);

  [[nodiscard]] bool is_open_ended() const { return last.row == kSheetRowsMax; }
  [[nodiscard]] bool has_column(std::uint32_t column) const { return column >= first.column && column <= last.column; }
  [[nodiscard]] bool has_row(std::uint32_t row) const { return row >= first.row && row <= last.row; }
  [[nodiscard]] bool overlaps(const CellRange& other) const {
    return first.row <= other.last.row && other.first.row <= last.row && first.column <= other.last.column &&
           other.first.column <= last.column;
  }
  [[nodiscard]] std::string text() const;
  friend bool operator==(const CellRange&, const CellRange&) = default;
};

// The cells of one table: a rectangle without some of its rows.
struct TableRange {
  struct Gap {
    std::uint32_t first;
    std::uint32_t last;
  };

  // Reads a range, or Excel's union of ranges with the same columns from top to bottom, such as A4:E4,A6:E538. A slash in place
  // of the first comma makes all rows before it the header.
  [[nodiscard]] static std::optional<TableRange> parse(std::string_view text);

  [[nodiscard]] bool has_row(std::uint32_t row) const;

  CellRange bounds = {};
  std::vector<Gap> gaps = {};  // from top to bottom
  bool names_first_row = false;
  std::uint32_t header_from = 0;  // the top row of a header that ends in the first row of `bounds`, or 0
};

}  // namespace sluice::containers
