// SPDX-License-Identifier: Apache-2.0
// The cells of a sheet whose value depends on the type of their column.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "connectors/lib/readers/plan/planned_values.hpp"

namespace sluice::readers {

// Excel stores 1.1*3 as 3.3000000000000003, but shows and compares 15 significant digits. Rounds a number with a fraction and with 16 or 17
// digits in that way. Returns any other text unchanged, so no integer loses a digit.
[[nodiscard]] std::string_view with_excel_digits(std::string_view text, std::string& scratch);

// Whether the text is like 137:30:00 or -00:00:01.500.
[[nodiscard]] bool is_duration_text(std::string_view text);

// Returns nothing if the cell is to be converted as one of CSV.
[[nodiscard]] std::optional<blocks::Cell> convert_sheet_cell(const PlanColumn& column, std::string_view text, std::string& scratch);

}  // namespace sluice::readers
