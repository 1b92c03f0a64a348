// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <boost/json/value.hpp>

#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"

namespace sluice::app {

struct RetireOptions {
  std::string job{};
  bool is_confirmed = false;
  bool keeps_server_objects = false;
};

// `sluice retire`.
[[nodiscard]] Result<ExitCode> retire_job(const Console& console, const ServerOptions& server, const RetireOptions& options);
// One line about an item of GET /api/v1/removed-jobs.
[[nodiscard]] std::string removed_job_summary(const boost::json::value& job);

}  // namespace sluice::app
