// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/api/http/router.hpp"

namespace sluice::http {

// Adds GET /api/v1/whoami, which tells a client whether it needs a key and which role it has.
void add_whoami_route(Router& router);

}  // namespace sluice::http
