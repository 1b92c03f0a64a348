// SPDX-License-Identifier: Apache-2.0
// Fits job files into the loader's list of connector documents.
#pragma once

#include <vector>

#include "runtime/config/known_plugins.hpp"
#include "runtime/config/reading.hpp"

namespace sluice::config {

// Replaces each job file with its connectors, or leaves its errors. Returns the plugins that it has inspected. A job outside a non-empty
// `only_files` is not expanded.
[[nodiscard]] KnownPlugins expand_job_files(std::vector<ConnectorReading>& readings, const DaemonConfig& daemon,
                                            const Environment& environment, const SchemaSource& schemas,
                                            const std::set<std::string>& only_files);

// The ends of a job depend on each other. If one is invalid, a single reading with all findings replaces them.
void reject_incomplete_jobs(std::vector<ConnectorReading>& readings);

}  // namespace sluice::config
