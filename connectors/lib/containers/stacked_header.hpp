// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "connectors/lib/containers/sheet_cells.hpp"

namespace sluice::containers {

// Joins the rows of a header into one escaped name for each column that has a cell in them. A cell also heads the columns to its right
// that have a cell further down, up to the next cell in its own row or above it. Throws ContainerError and CancelledError.
[[nodiscard]] std::map<std::uint32_t, std::string> join_header_rows(SheetCells& cells, const CellRange& header, Workspace& space);

}  // namespace sluice::containers
