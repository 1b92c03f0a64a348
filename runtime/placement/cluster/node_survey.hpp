// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <vector>

#include "core/node/cluster/cluster.hpp"
#include "runtime/placement/messages.hpp"

namespace sluice::placement::cluster {

[[nodiscard]] std::uint32_t reachable_members(const node::ClusterStatus& status);

// Asks the other nodes for their inventories and decides which nodes should lose their connectors. Not thread-safe.
class NodeSurvey {
 public:
  explicit NodeSurvey(node::Cluster& cluster) : cluster_(cluster) {}

  // Blocks briefly for each reachable node.
  [[nodiscard]] std::vector<NodeState> take(const node::ClusterStatus& status, const Inventory& own);

 private:
  struct History {
    std::optional<Clock::Monotonic> down_since{};
    std::optional<Clock::Monotonic> unhealthy_since{};
  };

  node::Cluster& cluster_;
  std::array<History, vsr::kReplicasMax> history_{};
};

}  // namespace sluice::placement::cluster
