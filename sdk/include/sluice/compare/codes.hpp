// SPDX-License-Identifier: Apache-2.0
// The code of the comparison actions, for the SLUICE_CODES of a source. A sink has it in kMirrorCodes.
#pragma once

#include <sluice/connector/codes.hpp>

namespace sluice {

inline constexpr Code kCompareCodes[] = {
    {"mirror.compare", CodeKind::kInvalidInput,
     "`sluice mirror` cannot read a table, or the action's arguments are invalid. The message says why."},
};

}  // namespace sluice
