// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "runtime/definitions/loaded.hpp"
#include "runtime/pipeline/supervisor/desired_state.hpp"

namespace sluice::app {

// Reads the desired connectors from the connector files, their secret files and [defaults] of the daemon's file. Remembers the last valid
// version of each definition. Not thread-safe.
class ConnectorFiles {
 public:
  struct Loaded {
    pipeline::DesiredState desired{};
    std::vector<std::string> warnings{};
    config::DaemonConfig daemon{};  // with the current [defaults] and allow-list
    definitions::FileVersions versions{};
    bool daemon_is_valid = true;
    std::vector<std::string> settings_needing_restart{};
  };

  // Opens the data directories of loaded jobs, and rejects each job for which that fails.
  using OpenLogs = std::function<void(config::ConnectorSet&)>;

  ConnectorFiles(config::DaemonConfig daemon, config::SchemaSource schemas, definitions::UpgradeCheck check_upgrade, OpenLogs open_logs)
      : daemon_(std::move(daemon)),
        schemas_(std::move(schemas)),
        check_upgrade_(std::move(check_upgrade)),
        open_logs_(std::move(open_logs)) {}

  // A dry run remembers nothing.
  [[nodiscard]] Loaded load(bool dry_run);
  // Loads only these files again, and returns all connectors. Edits of other files wait for load().
  [[nodiscard]] pipeline::DesiredState load_again(const std::set<std::string>& files);
  // Replaces the configuration in use of a connector, and returns all connectors.
  [[nodiscard]] pipeline::DesiredState replace(const config::ConnectorConfig& config);

 private:
  [[nodiscard]] pipeline::DesiredState accept(config::ConnectorSet set, const pipeline::DesiredState& previous) const;

  config::DaemonConfig daemon_;
  config::SchemaSource schemas_;
  definitions::UpgradeCheck check_upgrade_;
  OpenLogs open_logs_;
  config::Environment environment_ = config::process_environment();
  pipeline::DesiredState previous_;
  bool first_load_ = true;
};

// A daemon that runs job files has nothing to do if all are invalid, and must not take over another daemon's. A sluice.toml passes.
[[nodiscard]] Result<void> require_valid_job_file(const config::DaemonConfig& daemon);

}  // namespace sluice::app
