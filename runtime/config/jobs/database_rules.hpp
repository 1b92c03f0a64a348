// SPDX-License-Identifier: Apache-2.0
// The precautions of a database job that depend on more than one plugin's declaration.
#pragma once

#include "runtime/config/jobs/planner.hpp"

namespace sluice::config {

// Makes `keep_existing_rows` a default of edition 3 for a mirror that has the setting, and declares no default for it.
void add_row_guard(const PluginConnector& sink, JobDeclaration& declaration);
// Whether the planned sink would erase a target's rows although the user has not chosen that.
[[nodiscard]] bool replaces_rows_by_default(const JobMember& sink, const PlannedSink& planned);
// Derives the source's `sink_schemas`, so that it does not capture the job's own output, and its `topic_per_table`.
void plan_database_source(const JobSpec& job, PlannedJob& plan);

}  // namespace sluice::config
