// SPDX-License-Identifier: Apache-2.0
// Before edition 4, some sinks file a record under the time of its arrival although the job knows when the event happened.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "runtime/config/jobs/declaration.hpp"
#include "runtime/config/loader.hpp"

namespace sluice::config {

// Takes the expanded connectors of such a job. Adds a warning if the sink ignores a time that a step reads. A queue's time is close to the
// arrival except after an outage, so ignoring it gives only a note.
void report_unused_time(const PluginConnector& source_plugin, const Tree& source, const PluginConnector& sink_plugin, const Tree& sink,
                        std::vector<Finding>& findings, std::set<std::string>& notes);

}  // namespace sluice::config
