// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "core/base/error.hpp"

namespace sluice::app {

enum class ImportErrc : std::uint8_t { kSettings, kOldCluster, kBehind, kIncomplete, kInterrupted };

[[nodiscard]] inline const ErrorInfo& error_info(ImportErrc code) {
  static constexpr std::array<ErrorInfo, 5> kCodes{{
      {"import.settings", ErrorKind::kInvalidInput, "Correct the option or the properties file. See docs/guides/import-kafka.md."},
      {"import.old_cluster", ErrorKind::kRetry,
       "Check --from, the brokers' advertised.listeners, and the TLS and SASL settings in --command-config."},
      {"import.behind", ErrorKind::kRetry,
       "Stop the producers and consumers of the old cluster, then run the same command again. It copies only the rest."},
      {"import.incomplete", ErrorKind::kConflict,
       "Fix the listed problems, or exclude those topics and groups. Then run the same command again."},
      {"import.interrupted", ErrorKind::kRetry, "Run the same command again to resume."},
  }};
  return kCodes.at(static_cast<std::size_t>(code));
}

}  // namespace sluice::app
