// SPDX-License-Identifier: Apache-2.0
// Parses a worksheet of an .xlsx workbook.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "connectors/lib/containers/sheet_cells.hpp"

namespace sluice::containers {

// What a sheet needs from its workbook.
struct CellContext {
  SharedStrings strings;
  std::vector<NumberRole> styles = {};
};

// Returns nothing for text that is not a decimal number.
[[nodiscard]] std::optional<std::uint64_t> read_index(std::string_view text);

// Throws ContainerError and CancelledError.
void read_sheet(ZipArchive& archive, const ZipArchive::Member& part, CellContext& context, SheetCells& cells);

}  // namespace sluice::containers
