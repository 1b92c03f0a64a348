// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

namespace sluice::detail {

// Rewrites the values that common encoders emit and JsonDocument rejects. Inside an array or object, NaN, Infinity and -Infinity become
// strings. The escape of an unpaired surrogate becomes that of U+FFFD. All other bytes stay.
[[nodiscard]] std::string repair_json_values(std::string_view json);

}  // namespace sluice::detail
