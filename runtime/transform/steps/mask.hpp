// SPDX-License-Identifier: Apache-2.0
// A match that starts in a value never extends into the next field. A slow pattern fails the record after about 150 ms of CPU time, plus
// 0.2 s per MB.
#pragma once

#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {

// The transform that replaces values, or the matches of a pattern in them. Its errors never quote a value.
[[nodiscard]] StepPtr make_mask(Options& options);

}  // namespace sluice::transform
