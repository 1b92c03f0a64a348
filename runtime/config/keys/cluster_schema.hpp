// SPDX-License-Identifier: Apache-2.0
// The [cluster] and [message_bus] tables, and the rules that span several of their keys.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "runtime/base/schema.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

// Accepts a host:port that a Kafka client can connect to.
[[nodiscard]] std::optional<std::string> validate_advertised_address(const Tree& value);

[[nodiscard]] Schema cluster_schema();
[[nodiscard]] Schema message_bus_schema();

// `table` is the validated [cluster] table that `cluster` was bound from.
void check_cluster(const ClusterConfig& cluster, const Tree& table, std::vector<Finding>& findings);
// Checks the `node` key of a validated connector file against the member list. `keys` are those of all connectors.
void check_pinned_node(const DaemonConfig& daemon, const Tree& connector, bool node_local, std::span<const std::string> keys,
                       std::vector<Finding>& findings);

}  // namespace sluice::config
