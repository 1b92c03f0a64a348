// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/edit_distance.hpp>

namespace sluice::config {

using sluice::edit_distance;

// The candidates nearest to the word, at most three, none if even they are too different to have been meant.
[[nodiscard]] std::vector<std::string> nearest(std::string_view word, std::span<const std::string> candidates);

// "; did you mean `a` or `b`?", or empty.
[[nodiscard]] std::string did_you_mean(std::string_view word, std::span<const std::string> candidates);

}  // namespace sluice::config
