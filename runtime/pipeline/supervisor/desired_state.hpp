// SPDX-License-Identifier: Apache-2.0
// The connectors that should run, and how they differ from those that do. No I/O.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <optional>
#include <set>
#include "runtime/config/loader.hpp"

namespace sluice::pipeline {

struct DesiredConnector {
  config::ConnectorConfig config{};
  Epoch placement{};                                           // under which the cluster placed the connector on this node; 0 = none
  std::string config_rejected{};                               // why a newer version of the definition is not used; empty if there is none
  std::optional<std::set<client::PartitionRef>> partitions{};  // a sink's share on this node; absent = all
  bool can_start = true;  // false if `config` was kept after a rejection, and this node no longer has a plugin that runs it
};

struct DesiredState {
  std::vector<DesiredConnector> connectors{};         // keys are unique
  std::vector<config::RejectedConnector> rejected{};  // invalid definitions with no valid earlier version
  std::vector<config::ConnectorConfig> unplaced{};    // the definitions that this node could run, but has no grant for
};

// Turns freshly loaded files into a desired state. A connector of `previous` whose file or directory was rejected keeps its definition.
[[nodiscard]] DesiredState to_desired_state(config::ConnectorSet loaded, const DesiredState& previous = {});

// Compares all that a running connector depends on. Positions in files do not count. Neither do topic options, which apply only when
// a topic is created and are copied from one connector to the others.
[[nodiscard]] bool needs_restart(const DesiredConnector& current, const DesiredConnector& desired);

// What a reconciliation did, or would do, to one connector.
struct Change {
  enum class Action : std::uint8_t {
    kUnchanged,
    kAdded,
    kChanged,
    kRemoved,
    kRejected,  // the definition is invalid, and nothing runs
    kFailed,    // the change could not be applied; the next reconciliation tries again
  };

  std::string key{};
  Action action = Action::kUnchanged;
  std::string error{};  // also set for a connector that keeps its previous definition

  // The versions are equal if a plugin was rebuilt without a new version.
  struct Plugin {
    std::string previous_version{};
    std::string version{};
  };
  std::optional<Plugin> plugin{};  // set if the connector gets other code of the same plugin
};
[[nodiscard]] std::string_view to_string(Change::Action action);

struct ReloadReport {
  std::vector<Change> changes{};
  std::vector<std::string> warnings{};
};

}  // namespace sluice::pipeline
