// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "core/base/error.hpp"

namespace sluice::mirror {

enum class Errc : std::uint8_t { kNotReady };

[[nodiscard]] inline const ErrorInfo& error_info(Errc /*code*/) {
  static constexpr ErrorInfo kNotReady{"mirror.not_ready", ErrorKind::kConflict,
                                       "`sluice mirror` needs both connectors running, and each table streaming."};
  return kNotReady;
}

}  // namespace sluice::mirror
