// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {

// The transform that replaces values, or the matches of a pattern in them. Its errors never quote a value.
[[nodiscard]] StepPtr make_mask(Options& options);

}  // namespace sluice::transform
