// SPDX-License-Identifier: Apache-2.0
// Matches the names in a file with those of a table.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.hpp"

namespace sluice::app {

// Covers the Latin, Greek and Cyrillic letters, which take at most two bytes.
[[nodiscard]] std::string name_in_lower_case(std::string name);
// "First Name" and "firstName" give "first_name". Characters beyond ASCII are kept. The result can be empty.
[[nodiscard]] std::string snake_case_name(std::string_view name);
// As snake_case_name(), but numbers make the results distinct and not empty.
[[nodiscard]] std::vector<std::string> snake_case_names(const std::vector<std::string>& names);

// For each of `wanted`, the index of its match in `known`. An equal name wins over one in another case, and that over one with other
// punctuation. No index occurs twice. Fails if a name has two equally good matches.
[[nodiscard]] Result<std::vector<std::optional<std::size_t>>> match_column_names(const std::vector<std::string>& wanted,
                                                                                 const std::vector<std::string>& known);

}  // namespace sluice::app
