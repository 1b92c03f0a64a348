// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/api/http/router.hpp"

namespace sluice::http {

// Serves the web console at / and its files below /console/. They contain no data and need no API key.
void add_console_routes(Router& router);

}  // namespace sluice::http
