// SPDX-License-Identifier: Apache-2.0
// The parameter connectorsOnly=false of /connector-plugins affects only the worker's plugins.
#pragma once

#include <string>

#include "runtime/api/http/router.hpp"
#include "runtime/modules/connect/rest/connectors.hpp"

namespace sluice::connect {

// Wraps the routes of make_router(), so that the Kafka Connect worker at `url` gets the connectors that Sluice cannot run.
// Nothing is stored: a name belongs to the side that has it. The router checks roles first. `connectors` outlives the router.
void add_forwarding(http::Router& router, Connectors& connectors, std::string url);

}  // namespace sluice::connect
