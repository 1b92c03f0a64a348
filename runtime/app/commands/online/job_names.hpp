// SPDX-License-Identifier: Apache-2.0
// Lets the commands for one connector take a job's name instead. A table in job_names.cpp says what that means for each.
#pragma once

#include "runtime/app/commands/cli_commands.hpp"

namespace sluice::app {

// Extends the help of these commands' first argument.
void describe_job_arguments(CLI::App& app);
// Call it after parsing. Wraps `line.run`, so that it runs for the job's connectors if the first argument names a job.
void accept_job_name(CLI::App& app, CommandLine& line);

}  // namespace sluice::app
