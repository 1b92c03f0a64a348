// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/stacked_header.hpp"

#include <algorithm>
#include <vector>

#include "connectors/lib/readers/csv_types.hpp"
#include "connectors/lib/readers/plan/row_splitter.hpp"

namespace sluice::containers {

std::map<std::uint32_t, std::string> join_header_rows(SheetCells& cells, const CellRange& header, Workspace& space) {
  std::map<std::uint32_t, std::vector<std::string>> stacks;  // each column's cells, down to its lowest one
  cells.scan(header, [&](std::uint32_t row, std::span<const StoredCell> found) {
    for (const StoredCell& cell : found) {
      if (cell.is_null() || readers::is_white_space(cell.text)) continue;
      std::vector<std::string>& stack = stacks[cell.column];
      stack.resize(row - header.first.row);
      stack.emplace_back(readers::trim_cell(cell.text));
    }
  });
  std::map<std::uint32_t, std::string> names;
  std::vector<std::string_view> headings;
  for (const auto& [column, stack] : stacks) {
    const auto top = std::ranges::find_if_not(stack, &std::string::empty);
    headings.resize(static_cast<std::size_t>(top - stack.begin()));
    headings.insert(headings.end(), top, stack.end());
    std::string& name = names[column];
    for (const std::string_view heading : headings) name.append(name.empty() || heading.empty() ? "" : " ").append(heading);
    space.sheet_text.take(name.size());
  }
  return names;
}

}  // namespace sluice::containers
