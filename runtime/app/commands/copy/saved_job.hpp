// SPDX-License-Identifier: Apache-2.0
// `sluice copy --save`.
#pragma once

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

// Writes the copy's job, or refuses an input from which that job would make other tables than the copy. It does not use the destination.
[[nodiscard]] Result<ExitCode> save_copy_job(const Console& console, const CopyJob& job, const config::Environment& environment);

}  // namespace sluice::app
