// SPDX-License-Identifier: Apache-2.0
// Standard input, a pipe or an HTTP address as the source of a copy. The survey and the load both read the input, so it becomes a file.
#pragma once

#include <optional>
#include <string>

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

// Returns nothing for any other source. Until spool_input(), the address's `path` gives only the file's name.
[[nodiscard]] std::optional<CopyAddress> parse_spooled_address(const std::string& text);

// Writes the input into the work directory, and points the job at that file. If an earlier run has left the same bytes there, its file
// stays, so that the copy resumes.
[[nodiscard]] Result<void> spool_input(const Console& console, const WorkDirectory& work, CopyJob& job);

}  // namespace sluice::app
