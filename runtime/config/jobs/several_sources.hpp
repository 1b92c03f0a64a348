// SPDX-License-Identifier: Apache-2.0
// Each source of a job is planned as if it were the only one, so adding a source changes no other.
#pragma once

#include <optional>
#include <vector>

#include "runtime/config/jobs/expansion.hpp"

namespace sluice::config {

// `parts` has the job's expansion for each source. The joined sinks read the topics of all sources. Returns nothing after adding an
// error, such as for a sink that needs different settings for two sources.
[[nodiscard]] std::optional<ExpandedJob> join_sources(const JobFile& job, const std::vector<ExpandedJob>& parts,
                                                      std::vector<Finding>& findings);

}  // namespace sluice::config
