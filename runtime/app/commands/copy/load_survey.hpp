// SPDX-License-Identifier: Apache-2.0
// Runs the source's survey, and keeps the resulting plan for the job.
#pragma once

#include <string>

#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/load_plan.hpp"

namespace sluice::app {

// Reads all input.
[[nodiscard]] Result<LoadPlan> survey_input(const Console& console, const CopyJob& job, CopyEndpoints& endpoints, const TableFacts& table);
// Prints a plan that has columns, writes the source's `plan_file`, and notes both in `attempt`.
[[nodiscard]] Result<void> adopt_plan(const Console& console, const CopyOptions& options, const WorkDirectory& work, const LoadPlan& plan,
                                      CopyAttempt& attempt);
// The options that shape a plan and are not part of CopyJob::key(). Empty if none is given.
[[nodiscard]] std::string plan_options(const CopyOptions& options);
// Adds the settings of the attempt's plan and load.
void apply_plan(const CopyJob& job, const WorkDirectory& work, const CopyAttempt& attempt, JobRequest& request);

}  // namespace sluice::app
