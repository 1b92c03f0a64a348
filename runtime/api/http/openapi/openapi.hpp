// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "runtime/api/http/router.hpp"

namespace sluice::http {

// Adds GET /api/v1/openapi.json, which describes the routes that the router has now, so call it last.
//
// The JSON files in this directory give each operation's summary, parameters and schemas. The router gives the list of operations, their
// roles and the rules that all of them share. A route that the files lack is listed without an operationId, which fails the API tests.
void add_openapi_route(Router& router, std::string version);

}  // namespace sluice::http
