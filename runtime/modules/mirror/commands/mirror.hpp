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
  std::uint64_t rows_per_second = 0;  // read from each database; 0 = no limit
  int jobs = 4;                       // tables or batches to compare at once; ignored with a limit
};

struct CutoverOptions {
  std::vector<std::string> types;  // the rules of --type
  bool defer_foreign_keys = false;
  bool skip_verify = false;
  bool prepares = false;
  bool confirmed = false;
};

// kFailure unless every table is equal in the end.
[[nodiscard]] Result<ExitCode> mirror_verify(const Console& console, const ServerOptions& server, const MirrorOptions& options);
// kFailure if a sequence could not be set.
[[nodiscard]] Result<ExitCode> mirror_sequences(const Console& console, const ServerOptions& server, const MirrorOptions& options);
// kFailure if the target differs, the source is being written, or a statement failed.
[[nodiscard]] Result<ExitCode> mirror_cutover(const Console& console, const ServerOptions& server, const MirrorOptions& options,
                                              const CutoverOptions& cutover);

}  // namespace sluice::app
