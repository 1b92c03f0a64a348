// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "connectors/lib/containers/cell_text.hpp"
#include "connectors/lib/containers/shared_strings.hpp"

namespace sluice::containers {

// What a sheet needs from its workbook.
struct CellContext {
  SharedStrings strings;
  std::vector<NumberRole> styles = {};
  bool counts_from_1904 = false;
};

// Returns nothing for text that is not a decimal number.
[[nodiscard]] std::optional<std::uint64_t> read_index(std::string_view text);

// Writes the sheet as the text that SheetFacts describes. Returns nothing if it has no values. Throws ContainerError.
[[nodiscard]] std::optional<readers::SurveyInput> unpack_sheet(ZipArchive& archive, const ZipArchive::Member& part, CellContext& context,
                                                               const std::string& shown, Workspace& space);

}  // namespace sluice::containers
