// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/sheet_ranges.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "connectors/lib/containers/container_error.hpp"

namespace sluice::containers {
namespace {

constexpr std::size_t kDeclaredTablesMax = 1000;
// Even a small table can have that many titles and notes around it.
constexpr std::uint64_t kRemarkCellsMax = 50;

struct LeftOutCells {
  std::uint64_t count = 0;
  CellRange bounds = {};

  void add(CellPlace place) {
    if (count++ == 0) bounds = {place, place};
    bounds.first.column = std::min(bounds.first.column, place.column);
    bounds.last = {place.row, std::max(bounds.last.column, place.column)};
  }

  [[nodiscard]] std::string text() const {
    return count == 1 ? "the cell " + bounds.first.text() : fmt::format("{} cells within {}", count, bounds.text());
  }
};

// A table keeps its first row, even if it claims more totals than it has rows.
CellRange without_totals(const DeclaredTable& table) {
  CellRange range = table.range;
  range.last.row -= std::min(table.totals_rows, range.last.row - range.first.row);
  return range;
}

std::string totals_note(const DeclaredTable& table) {
  const std::uint32_t first = without_totals(table).last.row + 1;
  const std::uint32_t last = table.range.last.row;
  return first == last ? fmt::format("Row {} has the totals of the Excel table {:?}, and is left out.", last, table.name)
                       : fmt::format("Rows {} to {} have the totals of the Excel table {:?}, and are left out.", first, last, table.name);
}

std::uint64_t count_values(SheetCells& cells, const CellRange& range) {
  std::uint64_t count = 0;
  cells.scan(range, [&](std::uint32_t /*row*/, std::span<const StoredCell> found) {
    count += static_cast<std::uint64_t>(std::ranges::count(found, false, &StoredCell::is_null));
  });
  return count;
}

SheetRange range_of_table(const DeclaredTable& table) {
  SheetRange range{
      .request = {.range = {.bounds = without_totals(table)}, .facts = {.first_row = table.range.first.row}, .is_declared = true},
      .table = &table};
  if (range.request.range.bounds != table.range) range.request.facts.notes.push_back(totals_note(table));
  if (table.has_header) return range;
  range.request.names = table.columns;
  if (table.columns.empty()) range.request.names.emplace_back();
  return range;
}

std::vector<SheetRange> default_ranges(const SheetHead& head, SheetCells& cells) {
  if (head.tables.size() > kDeclaredTablesMax) {
    throw ContainerError(fmt::format("the sheet {:?} declares more than {} tables", head.name, kDeclaredTablesMax),
                         "Name the ranges that you need with --sheet.");
  }
  std::vector<SheetRange> ranges;
  std::uint64_t inside = 0;
  for (const DeclaredTable& table : head.tables) {
    const std::uint64_t values = count_values(cells, without_totals(table));
    if (values > 0) ranges.push_back(range_of_table(table));
    inside += values;
  }
  std::ranges::sort(ranges, {}, [](const SheetRange& range) { return std::pair(range.table->range.first, range.table); });
  // A table may be only the list for a drop-down, or a script may have appended rows without extending it.
  if (!ranges.empty() && cells.values() > inside + std::max(inside, kRemarkCellsMax)) {
    const SheetRange first = std::move(ranges.front());
    ranges.assign(1, {});
    ranges.front().request.facts.notes.push_back(fmt::format(
        "The whole sheet is loaded{}, because most of its cells lie outside the Excel table {:?}; --sheet can name that table's range, {}.",
        first.table->totals_rows > 0 ? " with any totals" : "", first.table->name, first.request.range.bounds.text()));
  }
  for (SheetRange& range : ranges) range.suffix = ranges.size() > 1 ? '_' + range.table->name : "";
  if (ranges.empty()) ranges.emplace_back();
  return ranges;
}

SheetRange range_of_choice(const SheetHead& head, const TableRange& given) {
  SheetRange range{.request = {.range = given, .facts = {.first_row = given.names_first_row ? given.bounds.first.row : 0}}};
  range.request.facts.has_chosen_range = true;
  range.request.facts.has_chosen_end = !given.bounds.is_open_ended();
  if (range.request.facts.has_chosen_end) return range;
  // An open end does not ask for the totals of the table that the range starts with.
  const std::uint32_t open_from = given.gaps.empty() ? given.bounds.first.row : given.gaps.back().last + 1;
  for (const DeclaredTable& table : head.tables) {
    const CellRange data = without_totals(table);
    if (data == table.range || !data.overlaps(given.bounds) || data.last.row < open_from) continue;
    if (given.names_first_row && data.first.row > given.bounds.first.row + 1) continue;
    range.request.range.gaps.push_back({data.last.row + 1, table.range.last.row});
    range.request.facts.notes.push_back(totals_note(table));
    break;
  }
  return range;
}

// A user who names a range has seen the cells above and beside it, but the rows below it may be tomorrow's.
void note_left_out_cells(std::vector<SheetRange>& ranges, SheetCells& cells, Workspace& space) {
  const auto covered = [](const SheetRange& range) { return range.table != nullptr ? range.table->range : range.request.range.bounds; };
  const bool is_declared = std::ranges::any_of(ranges, [](const SheetRange& range) { return range.table != nullptr; });
  std::uint32_t last_row = 0;
  for (const SheetRange& range : ranges) last_row = std::max(last_row, covered(range).last.row);
  if (!is_declared && last_row == kSheetRowsMax) return;
  std::vector<LeftOutCells> below(ranges.size());
  LeftOutCells outside;
  cells.scan({}, [&](std::uint32_t row, std::span<const StoredCell> found) {
    if (ranges.size() > 1) space.sheet_text.take(ranges.size() * found.size() / 8);
    for (const StoredCell& cell : found) {
      const auto has_cell = [&](const SheetRange& range) { return covered(range).has_row(row) && covered(range).has_column(cell.column); };
      if (cell.is_null() || std::ranges::any_of(ranges, has_cell)) continue;
      outside.add({row, cell.column});
      // The cell counts for the nearest range above it.
      std::optional<std::size_t> nearest;
      for (std::size_t i = 0; i < ranges.size(); ++i) {
        const CellRange range = covered(ranges[i]);
        if (range.last.row < row && range.has_column(cell.column) && (!nearest || range.last.row > covered(ranges[*nearest]).last.row))
          nearest = i;
      }
      if (nearest) below[*nearest].add({row, cell.column});
    }
  });
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    readers::SheetFacts& facts = ranges[i].request.facts;
    const std::string range = ranges[i].request.range.bounds.text();
    if (below[i].count > 0) facts.cells_below = below[i].text();
    if (ranges[i].table != nullptr && outside.count > 0) {
      facts.notes.push_back(fmt::format("The range is {}, as in the Excel table {:?}. That leaves out {}; --sheet names another range.",
                                        range, ranges[i].table->name, outside.text()));
    } else if (below[i].count > 0) {
      facts.notes.push_back(fmt::format("The range {} leaves out {} below it.", range, below[i].text()));
    }
  }
}

}  // namespace

std::vector<SheetRange> ranges_of_sheet(const SheetHead& head, const std::vector<SheetChoice>& choices, SheetCells& cells,
                                        Workspace& space) {
  std::vector<SheetRange> ranges = choices.empty() ? default_ranges(head, cells) : std::vector<SheetRange>();
  const auto unnamed = std::ranges::count(choices, "", &SheetChoice::table);
  for (const SheetChoice& choice : choices) {
    std::vector<SheetRange> own = choice.range ? std::vector{range_of_choice(head, *choice.range)} : default_ranges(head, cells);
    if (own.size() > 1 && !choice.table.empty()) {
      space.choices->refuse(choice.text, fmt::format("the sheet has {} Excel tables, so name the range of one, such as {}", own.size(),
                                                     own.front().request.range.bounds.text()));
    }
    for (SheetRange& range : own) {
      range.choice = &choice;
      const auto repeats_rows = [&](const SheetRange& other) {
        return !choice.table.empty() && other.choice->table == choice.table &&
               other.request.range.bounds.overlaps(range.request.range.bounds);
      };
      if (const auto other = std::ranges::find_if(ranges, repeats_rows); other != ranges.end())
        space.choices->refuse(choice.text, fmt::format("it overlaps --sheet {} in the same table; keep one of them", other->choice->text));
      // The ledger of a table knows its rows by the name, so a range is part of it only if it also names the table.
      if (choice.table.empty() && unnamed > 1) range.suffix += choice.text.substr(choice.name_size);
      ranges.push_back(std::move(range));
    }
  }
  note_left_out_cells(ranges, cells, space);
  return ranges;
}

}  // namespace sluice::containers
