// SPDX-License-Identifier: Apache-2.0
// Decides whether the header cdc::kWholeRowHeader is still true after a chain.
#pragma once

#include <string_view>

namespace sluice::transform {

// True if the formats and all steps are known not to remove, rename or restructure fields. Any other chain removes the header, wherever
// the step is and whatever its condition. `config_json` is that of Chain::create(), and need not be valid.
[[nodiscard]] bool keeps_whole_rows(std::string_view config_json);

}  // namespace sluice::transform
