// SPDX-License-Identifier: Apache-2.0
// The parts of a job that only a copy to a file, a directory or standard output has.
#pragma once

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

// The address `-`.
[[nodiscard]] CopyAddress standard_output_address();
// Sets `output`, `file_format` and `reads_sqlite`, and `table` if no file name gives it. Checks the options of exports.
[[nodiscard]] Result<void> choose_export(CopyJob& job);
// The sink of a destination that is no database.
[[nodiscard]] JobEnd file_sink_end(const CopyJob& job);
// Adapts `request` to those choices.
void apply_export(CopyJob& job);
// Makes s3_sink keep the files of a one-off copy apart until the command publishes them.
void stage_files(const CopyJob& job, const CopyAttempt& attempt, JobRequest& request);

}  // namespace sluice::app
