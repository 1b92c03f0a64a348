// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace sluice::config {

inline constexpr std::size_t kNestingMax = 32;

// Returns the offset at which a dotted key or a nest of brackets exceeds kNestingMax levels. toml++ recurses once per level and does not
// limit dotted keys, so this runs before it.
[[nodiscard]] std::optional<std::size_t> find_excess_nesting(std::string_view toml);

}  // namespace sluice::config
