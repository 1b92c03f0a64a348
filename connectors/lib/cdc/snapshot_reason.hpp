// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace sluice::cdc {

// The reason of a snapshot that the user has asked for. The sources store and compare this value, so it cannot change.
inline constexpr const char* kRequestedReason = "it was requested";

}  // namespace sluice::cdc
