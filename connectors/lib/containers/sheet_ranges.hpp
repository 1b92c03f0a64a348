// SPDX-License-Identifier: Apache-2.0
// Decides which ranges of a sheet are loaded, and names the cells that they leave out.
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/containers/range_writer.hpp"
#include "connectors/lib/containers/workbook_writer.hpp"

namespace sluice::containers {

struct SheetRange {
  RangeRequest request = {};
  std::string suffix = {};               // tells it from the sheet's other ranges
  const SheetChoice* choice = nullptr;   // null without --sheet
  const DeclaredTable* table = nullptr;  // if the range is that table's
};

// A choice gives its range. Otherwise the ranges are those of the sheet's declared tables, or else the whole sheet. Throws ContainerError
// and CancelledError.
[[nodiscard]] std::vector<SheetRange> ranges_of_sheet(const SheetHead& head, const std::vector<SheetChoice>& choices, SheetCells& cells,
                                                      Workspace& space);

}  // namespace sluice::containers
