// SPDX-License-Identifier: Apache-2.0
// The header is not installed.
#pragma once

#include <string_view>

namespace sluice::detail {

// Names a column of the key that a transform has masked. The record no longer identifies its row.
inline constexpr std::string_view kHiddenKeyHeader = "sluice.hidden_key";

}  // namespace sluice::detail
