// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"

namespace sluice::app {

struct MirrorOptions {
  std::string source;
  std::string sink;
  std::vector<std::string> tables;  // empty: all
  bool repair = false;
  std::uint32_t timeout_seconds = 60;
};

// kFailure unless every table is equal in the end.
[[nodiscard]] Result<ExitCode> mirror_verify(const Console& console, const ServerOptions& server, const MirrorOptions& options);
// kFailure if a sequence could not be set.
[[nodiscard]] Result<ExitCode> mirror_sequences(const Console& console, const ServerOptions& server, const MirrorOptions& options);

}  // namespace sluice::app
