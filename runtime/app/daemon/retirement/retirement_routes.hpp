// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/api/http/api.hpp"
#include "runtime/app/daemon/reloader.hpp"
#include "runtime/app/daemon/retirement/removed_jobs.hpp"

namespace sluice::app {

// Adds the routes below /api/v1/removed-jobs. The other arguments outlive the router's last request.
void add_retirement_routes(http::Router& router, const http::Api& api, RemovedJobs& jobs, Reloader& reloader);

}  // namespace sluice::app
