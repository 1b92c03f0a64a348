// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/cell_range.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "connectors/lib/readers/plan/spellings.hpp"

namespace sluice::containers {

std::string column_letters(std::uint32_t column) {
  std::string letters;
  for (; column > 0; column = (column - 1) / 26) letters.insert(0, 1, static_cast<char>('A' + (column - 1) % 26));
  return letters;
}

std::optional<CellPlace> CellPlace::parse(std::string_view text) {
  CellPlace place;
  if (text.starts_with('$')) text.remove_prefix(1);
  for (; !text.empty() && readers::is_ascii_letter(text.front()); text.remove_prefix(1)) {
    place.column = place.column * 26 + (static_cast<unsigned char>(text.front()) & 0x1FU);
    if (place.column > kSheetColumnsMax) return std::nullopt;
  }
  if (text.empty()) return place.column > 0 ? std::optional(place) : std::nullopt;
  if (text.starts_with('$') && place.column > 0) text.remove_prefix(1);
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), place.row);
  if (error != std::errc() || end != text.data() + text.size() || place.row == 0 || place.row > kSheetRowsMax) return std::nullopt;
  return place;
}

std::string CellPlace::text() const {
  return fmt::format("{}{}", column_letters(column), row);
}

std::optional<CellRange> CellRange::parse(std::string_view text) {
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const std::optional<CellPlace> first = CellPlace::parse(text.substr(0, colon));
  const std::optional<CellPlace> last = CellPlace::parse(text.substr(colon + 1));
  if (!first || !last || (first->column == 0) != (last->column == 0) || (first->row == 0 && last->row != 0)) return std::nullopt;
  const CellRange range{{std::max(first->row, 1U), std::max(first->column, 1U)},
                        {last->row != 0 ? last->row : kSheetRowsMax, last->column != 0 ? last->column : kSheetColumnsMax}};
  return range.first.row <= range.last.row && range.first.column <= range.last.column ? std::optional(range) : std::nullopt;
}

std::string CellRange::text() const {
  return fmt::format("{}:{}", first.text(), is_open_ended() ? column_letters(last.column) : last.text());
}

std::optional<TableRange> TableRange::parse(std::string_view text) {
  std::optional<TableRange> range;
  for (std::size_t start = 0, end = 0; start <= text.size(); start = end + 1) {
    end = std::min(text.find_first_of(range ? "," : ",/", start), text.size());
    const std::optional<CellRange> part = CellRange::parse(text.substr(start, end - start));
    if (!part) return std::nullopt;
    if (!range) {
      range = TableRange{.bounds = *part, .names_first_row = readers::is_ascii_digit(text[text.find(':') - 1])};
      if (!text.substr(end).starts_with('/')) continue;
      if (part->last.row - part->first.row >= kHeaderRowsMax) return std::nullopt;
      range->header_from = std::exchange(range->bounds.first.row, part->last.row);
      continue;
    }
    CellRange& bounds = range->bounds;
    if (part->first.column != bounds.first.column || part->last.column != bounds.last.column || part->first.row <= bounds.last.row)
      return std::nullopt;
    if (part->first.row > bounds.last.row + 1) range->gaps.push_back({bounds.last.row + 1, part->first.row - 1});
    bounds.last = part->last;
  }
  return range;
}

bool TableRange::has_row(std::uint32_t row) const {
  const auto gap = std::ranges::lower_bound(gaps, row, {}, &Gap::last);
  return bounds.has_row(row) && (gap == gaps.end() || row < gap->first);
}

}  // namespace sluice::containers
