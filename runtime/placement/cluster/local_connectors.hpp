// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "runtime/pipeline/supervisor/desired_state.hpp"
#include "runtime/placement/cluster/placement.hpp"

namespace sluice::cluster {

// The connector files of one node, as the cluster uses them.
struct LocalConnectors {
  pipeline::DesiredState files{};
  Inventory inventory{};

  // Drops connectors that are pinned to other nodes, and gives those with `node = "*"` a key of this node's own. A connector whose edit
  // was rejected keeps its entry from `previous`.
  [[nodiscard]] static LocalConnectors of(pipeline::DesiredState loaded, const std::string& node, const Inventory& previous);

  // The connectors that have an epoch in `owned`, and the rejected files.
  [[nodiscard]] pipeline::DesiredState select(const std::map<std::string, Epoch>& owned) const;
};

// What a reload changes in the files, by connector key.
[[nodiscard]] std::map<std::string, pipeline::Change> diff_files(const pipeline::DesiredState& before, const pipeline::DesiredState& after);

}  // namespace sluice::cluster
