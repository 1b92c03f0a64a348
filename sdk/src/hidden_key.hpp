// SPDX-License-Identifier: Apache-2.0
// The header is not installed.
#pragma once

#include <string_view>

namespace sluice::detail {

// Marks a change event in which a transform has masked or removed a column of the key. The event no longer identifies its row.
inline constexpr std::string_view kHiddenKeyHeader = "sluice.hidden_key";

}  // namespace sluice::detail
