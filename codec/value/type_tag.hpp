// SPDX-License-Identifier: Apache-2.0
// The parts of Value::type_tag().
#pragma once

#include <cstdint>

namespace sluice::transform {

// The bits that identify the type. They are 0 if it is unknown.
inline constexpr std::uint16_t kTypeTagMax = 0x7FFF;
// Set if the value was read from a union with several branches other than null. Alone, it means that the branch was lost.
inline constexpr std::uint16_t kUnionChoiceTag = 0x8000;

}  // namespace sluice::transform
