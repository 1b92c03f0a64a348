// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string_view>

namespace sluice {

// Counts the insertions, deletions, substitutions and swaps of adjacent bytes that turn `a` into `b`, ignoring ASCII case. Takes time
// proportional to the product of the lengths, so callers bound them.
[[nodiscard]] std::size_t edit_distance(std::string_view a, std::string_view b);

}  // namespace sluice
