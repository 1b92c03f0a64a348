// SPDX-License-Identifier: Apache-2.0
// Decides which node runs each connector. No I/O.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/ids.hpp"
#include "runtime/config/keys/definitions_config.hpp"

namespace sluice::cluster {

// What the cluster knows about a connector file. The file itself, with its secrets, stays on the nodes.
struct Definition {
  std::string digest{};  // of the file's contents, or the name and version of a stored definition
  bool pinned = false;
  bool is_sink = false;
  std::string plugin{};
  std::vector<std::string> topics{};
  [[nodiscard]] bool is_stored() const { return digest.starts_with(config::kStoredOrigin); }
  friend bool operator==(const Definition&, const Definition&) = default;
};

// The connectors that one node is able to run, by key.
using Inventory = std::map<std::string, Definition>;

struct Assignment {
  Definition definition{};
  Op revision{};
  std::optional<std::size_t> owner{};
  Epoch epoch{};
};
using Assignments = std::map<std::string, Assignment>;

struct NodeState {
  std::optional<Inventory> inventory{};  // unknown while the node is unreachable or starting
  bool healthy = false;                  // may be given connectors
  bool evicted = false;                  // has been down or unhealthy for long enough to lose its connectors
};

// Returns the new owner of each connector that should move. Connectors stay where they are unless their owner is evicted or has no file
// for them. A pinned connector is never taken from an owner that may still have its file. Equal input gives an equal result on all nodes.
[[nodiscard]] std::map<std::string, std::size_t> plan_moves(const Assignments& assignments, const std::vector<NodeState>& nodes);

}  // namespace sluice::cluster
