// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "core/base/error.hpp"

namespace sluice::app {

enum class CopyErrc : std::uint8_t { kFailed, kInterrupted, kNotEmpty, kRunning };

[[nodiscard]] inline const ErrorInfo& error_info(CopyErrc code) {
  static constexpr std::array<ErrorInfo, 4> kCodes{{
      {"copy.failed", ErrorKind::kGiveUp, "Fix the cause, then run the same command again."},
      {"copy.interrupted", ErrorKind::kRetry, "Run the same command again to resume."},
      {"copy.not_empty", ErrorKind::kConflict, "Pass --replace to replace the existing rows, or --append to add the rows of files."},
      {"copy.running", ErrorKind::kConflict, "Wait for the other `sluice copy`, or stop it."},
  }};
  return kCodes.at(static_cast<std::size_t>(code));
}

}  // namespace sluice::app
