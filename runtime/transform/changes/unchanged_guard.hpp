// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {

// Protects unchanged TOAST columns from a stateless step that does not name its fields with paths, such as jq.
//
// An event with placeholders also runs with other text in their place. An output field that then differs was computed from a placeholder.
// If it has the column's name, it becomes the placeholder again. Any other such field, key or header fails the record.
[[nodiscard]] StepPtr guard_unchanged(StepPtr step);

}  // namespace sluice::transform
