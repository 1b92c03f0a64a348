// SPDX-License-Identifier: Apache-2.0
// Lets the commands for one connector take a job's name instead. A table in job_names.cpp says what that means for each.
//
// A name that is also a connector's key means that connector. The commands that inspect or control a connector apply to all of the job's,
// `connector audit` to its sinks, and the `dlq` commands to those with dead letters. `state` and `connector snapshot` need its only source,
// and `connector seek` its only sink. `mirror` takes its source, and its only sink or the sink that is named next.
#pragma once

#include "runtime/app/commands/cli_commands.hpp"

namespace sluice::app {

// Extends the help of these commands' first argument.
void describe_job_arguments(CLI::App& app);
// Call it after parsing. Wraps `line.run`, so that it runs for the job's connectors if the first argument names a job.
void accept_job_name(CLI::App& app, CommandLine& line);

}  // namespace sluice::app
