// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "core/base/error.hpp"

namespace sluice::bus {

enum class Errc : std::uint8_t {
  kBadOptions,
  kListenFailed,
  kUnreachable,
  kLinkLost,
  kAuthFailed,
  kWrongCluster,
  kConfigMismatch,
  kUnsupportedVersion,
  kRefused,
  kHandshakeFailed,
  kBadFrame,
  kFrameTooLarge,
  kBadMessage
};
[[nodiscard]] const ErrorInfo& error_info(Errc code);

}  // namespace sluice::bus
