// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

namespace sluice::transform {

// The path of a FieldReport which says that the step has changed a record's key without naming it. No step can have this path.
inline constexpr std::string_view kChangedKeyPath = "$changed_key";

}  // namespace sluice::transform
