// SPDX-License-Identifier: Apache-2.0
// Finds the connectors of a job for a command.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "runtime/app/commands/online/remote.hpp"

namespace sluice::app {

struct JobMembers {
  std::vector<std::string> sources{};  // a rejected job has one entry here
  std::vector<std::string> sinks{};
  std::set<std::string> disabled{};  // known only while a daemon runs

  [[nodiscard]] bool empty() const { return sources.empty() && sinks.empty(); }
};

// If the options name only a directory of job files, or nothing, selects the file that has this job or connector.
void select_job_file(ServerOptions& server, const std::string& name);

// Asks the daemon or, if none runs, reads the job file. Empty if `name` is no job, or is also a connector's key.
[[nodiscard]] JobMembers find_job_members(const ServerOptions& server, const std::string& name);

// Fails with the choices unless there is exactly one.
[[nodiscard]] Result<std::string> only_member(const std::string& job, const std::vector<std::string>& keys);

}  // namespace sluice::app
