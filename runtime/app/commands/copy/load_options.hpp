// SPDX-License-Identifier: Apache-2.0
// What the options of a copy of files mean for its load.
#pragma once

#include <string>

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

// Refuses the options of a load for a job that cannot honour them. Every error is a usage error.
[[nodiscard]] Result<void> check_load_options(const CopyJob& job);
// The first --destination-option with which the user decides how records become rows of a SQL table, or "".
[[nodiscard]] std::string setting_against_plan(const CopyJob& job);
// Whether a --destination-option lets each record choose its table.
[[nodiscard]] bool routes_records(const CopyJob& job);
// Change events have their own transactions, and MySQL commits whenever a record needs a new table.
[[nodiscard]] bool needs_several_commits(const CopyJob& job);
// The mode of a load without a plan.
[[nodiscard]] const char* unplanned_mode(const CopyOptions& options);

}  // namespace sluice::app
