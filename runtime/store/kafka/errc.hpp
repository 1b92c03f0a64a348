// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "core/base/error.hpp"

namespace sluice::store::kafka {

enum class Errc : std::uint8_t { kUnavailable, kAccessDenied, kRecordTooLarge, kRejected, kSetup, kBadMetadata };

[[nodiscard]] const ErrorInfo& error_info(Errc code);

}  // namespace sluice::store::kafka
