// SPDX-License-Identifier: Apache-2.0
// The routes through which `sluice import kafka` writes. See docs/internals/import.md.
#pragma once

#include "runtime/api/http/router.hpp"

namespace sluice::node {
class Node;
}
namespace sluice::client {
class Client;
class LeaderClient;
}  // namespace sluice::client
namespace sluice::kafka_api {
class GroupCoordinator;
}

namespace sluice::app {

// The other arguments outlive the router.
void add_import_routes(http::Router& router, node::Node& node, client::Client& client, client::LeaderClient& log,
                       kafka_api::GroupCoordinator& groups);

}  // namespace sluice::app
