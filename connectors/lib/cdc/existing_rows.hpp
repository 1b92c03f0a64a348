// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace sluice::cdc {

inline constexpr const char* kKeepExistingRowsDescription =
    "In a mirror, refuse a table whose target has rows that this sink has not written. Otherwise its first snapshot replaces them.";

}  // namespace sluice::cdc
