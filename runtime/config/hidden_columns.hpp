// SPDX-License-Identifier: Apache-2.0
// A declared column of a MongoDB mirror is a copy of a field in `doc`, and its events do not tell of which.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "runtime/transform/path.hpp"

namespace sluice::config {

struct UnhiddenCopy {
  std::size_t step = 0;  // the step that hides the other copy
  std::string field;     // the path that the step must name too
};

// Finds a value that a step hides in its column but not in the document, or the reverse. `columns` is the setting of mongodb_source.
[[nodiscard]] std::optional<UnhiddenCopy> find_unhidden_copy(std::span<const transform::Value> steps, const transform::Value& columns);

}  // namespace sluice::config
