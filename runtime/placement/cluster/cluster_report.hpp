// SPDX-License-Identifier: Apache-2.0
// The state of the cluster, as JSON and as Prometheus metrics.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <string>

#include "runtime/api/metrics/exposition.hpp"
#include "runtime/placement/cluster/coordinator.hpp"

namespace sluice::placement::cluster {

// This node's replicas, by group name.
[[nodiscard]] boost::json::object replicas_json(const node::Cluster& cluster);

// The body of GET /api/v1/cluster. `replicas` holds the replicas_json() of each member that responded, by name.
[[nodiscard]] boost::json::object cluster_json(const node::ClusterStatus& status, std::map<std::string, boost::json::object> replicas,
                                               const Overview& overview);

[[nodiscard]] std::string replication_metrics(const node::Cluster& cluster);

}  // namespace sluice::placement::cluster
