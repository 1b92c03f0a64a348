// SPDX-License-Identifier: Apache-2.0
#pragma once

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

  ConnectorFiles(config::DaemonConfig daemon, config::SchemaSource schemas, definitions::UpgradeCheck check_upgrade)
      : daemon_(std::move(daemon)), schemas_(std::move(schemas)), check_upgrade_(std::move(check_upgrade)) {}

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
  config::Environment environment_ = config::process_environment();
  pipeline::DesiredState previous_;
  bool first_load_ = true;
};

// A daemon that runs a single job file has nothing to do if that job is invalid. Any other configuration passes.
[[nodiscard]] Result<void> require_valid_job_file(const config::DaemonConfig& daemon);

}  // namespace sluice::app
