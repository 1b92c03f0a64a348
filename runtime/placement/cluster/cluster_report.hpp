// SPDX-License-Identifier: Apache-2.0
// The state of the cluster, as JSON and as Prometheus metrics.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <vector>

#include "runtime/api/metrics/exposition.hpp"
#include "runtime/placement/cluster/coordinator.hpp"

namespace sluice::cluster {

// This node's replicas, by group name.
[[nodiscard]] boost::json::object replicas_json(const node::Cluster& cluster);

// The body of GET /api/v1/cluster. `replicas` holds each member's replicas_json(), or an empty object if it did not respond.
[[nodiscard]] boost::json::object cluster_json(const node::ClusterStatus& status, const std::vector<boost::json::object>& replicas,
                                               const Coordinator::Overview& overview);

[[nodiscard]] std::string replication_metrics(const node::Cluster& cluster);

}  // namespace sluice::cluster
