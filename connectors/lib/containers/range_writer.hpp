// SPDX-License-Identifier: Apache-2.0
// Writes one range of a sheet as the text that SheetFacts describes.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "connectors/lib/containers/sheet_cells.hpp"

namespace sluice::containers {

struct RangeRequest {
  TableRange range = {};
  std::vector<std::string> names = {};  // of the range's columns, if it has no header
  readers::SheetFacts facts = {};       // those that do not depend on the cells
  bool is_declared = false;             // as a table, so only a total can be an odd row
};

// Returns nothing if the range has no values. SheetFacts::first_row becomes 0 if that row is an empty header. Throws ContainerError and
// CancelledError.
[[nodiscard]] std::optional<readers::SurveyInput> write_range(SheetCells& cells, RangeRequest request, const std::string& shown,
                                                              Workspace& space);

}  // namespace sluice::containers
