// SPDX-License-Identifier: Apache-2.0
// `--follow` from files into a SQL table. A process runs one job, so each round is a child that repeats the command line.
#pragma once

#include <optional>
#include <string>

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

// The round that this process is to load or to plan, or "".
[[nodiscard]] std::string assigned_round(const CopyJob& job, const config::Environment& environment);
// The options of the ordinary load that a round is.
[[nodiscard]] CopyOptions options_for_round(CopyOptions options, const std::string& round);

// Loads the input whenever it has changed, until a signal arrives. Returns nothing if the job must stream its records instead.
// Call it on the main thread before any other thread exists.
[[nodiscard]] Result<std::optional<ExitCode>> run_load_loop(const Console& console, const CopyJob& job, const WorkDirectory& work);

}  // namespace sluice::app
