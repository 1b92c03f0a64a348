// SPDX-License-Identifier: Apache-2.0
// Connect reads an unquoted number in a configuration as its text: 1.0 is "1.0".
#pragma once

#include <string>
#include <string_view>

namespace sluice::connect {

// Turns each number into a string with the same spelling. `json` must be valid JSON, and may have comments.
[[nodiscard]] std::string with_quoted_numbers(std::string_view json);

}  // namespace sluice::connect
