// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "runtime/app/daemon/plugins/plugin_upgrades.hpp"
#include "runtime/definitions/loaded.hpp"
#include "runtime/placement/placer.hpp"

namespace sluice::app {

// The current versions of those secret, certificate and key files that have changed since the connector was loaded.
[[nodiscard]] definitions::FileVersions changed_credentials(const config::ConnectorConfig& connector);

// Finds the connectors that need their changed credentials: those that are failing, and those that their owner runs with other
// settings. An expiring certificate or a failing resource check also counts, unless a restart would interrupt a snapshot. Not thread-safe.
class CredentialWatch {
 public:
  // The arguments outlive the watch.
  CredentialWatch(const pipeline::Supervisor& supervisor, placement::Placer& placer, const PluginUpgrades& upgrades)
      : supervisor_(supervisor), placer_(placer), upgrades_(upgrades) {}

  // Returns a connector of `applied` once per change, when two polls in a row have seen the same files. Skips it with a warning if loading
  // it would also apply an edit, which only a reload may do.
  [[nodiscard]] std::vector<const config::ConnectorConfig*> poll(const pipeline::DesiredState& applied);

 private:
  struct Change {
    definitions::FileVersions versions;
    bool is_handled = false;
  };

  [[nodiscard]] bool has_edits(const config::ConnectorConfig& connector) const;

  const pipeline::Supervisor& supervisor_;
  placement::Placer& placer_;
  const PluginUpgrades& upgrades_;
  std::map<std::string, Change> changes_;  // by connector
};

}  // namespace sluice::app
