// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/connector_files.hpp"

#include "runtime/base/logging.hpp"

namespace sluice::app {

ConnectorFiles::Loaded ConnectorFiles::load(bool dry_run) {
  Loaded loaded;
  config::DaemonConfig daemon = daemon_;
  if (!first_load_) {
    if (const auto reread = config::load_daemon_config(daemon.file, environment_)) {
      daemon.defaults = reread->defaults;
      daemon.definitions.allowed = reread->definitions.allowed;
    } else {
      loaded.warnings.push_back(fmt::format("keeping the previous [defaults]: {}", reread.error().message()));
    }
  }

  config::ConnectorSet set;
  std::error_code ignored;
  if (!previous_.connectors.empty() && !std::filesystem::exists(daemon.connectors_dir, ignored)) {
    // More likely an unmounted volume or a deployment in progress than a request to stop everything.
    const std::string directory = daemon.connectors_dir.string();
    set.rejected.push_back({"connectors_dir", directory, directory + ": error: the directory is missing or not accessible"});
  } else {
    set = config::load_connectors(daemon, environment_, schemas_);
  }
  for (const config::Finding& warning : set.warnings) loaded.warnings.push_back(config::to_string(warning));
  for (const config::ConnectorConfig& connector : set.connectors) logging::add_secrets(connector.secrets);
  loaded.desired = pipeline::to_desired_state(std::move(set), previous_);
  loaded.daemon = daemon;

  if (!dry_run) {
    daemon_ = std::move(daemon);
    previous_ = loaded.desired;
    first_load_ = false;
  }
  return loaded;
}

}  // namespace sluice::app
