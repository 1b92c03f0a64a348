// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stop_token>

#include "runtime/api/http/api.hpp"
#include "runtime/app/commands/online/remote.hpp"

namespace sluice::app {

// Calls the daemon's own routes as an admin, without a socket. `router` outlives the result. After `stop`, calls fail with http.no_daemon.
[[nodiscard]] Remote remote_in_process(const http::Router& router, const std::stop_token& stop);

}  // namespace sluice::app
