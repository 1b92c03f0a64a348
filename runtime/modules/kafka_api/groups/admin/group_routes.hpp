// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/api/http/router.hpp"

namespace sluice::client {
class Client;
}

namespace sluice::kafka_api {

class GroupCoordinator;

// Adds /api/v1/groups, and appends the groups to GET /metrics. Except on the coordinator, the routes fail with group.not_coordinator.
void add_group_routes(http::Router& router, GroupCoordinator& coordinator, client::Client& client);

}  // namespace sluice::kafka_api
