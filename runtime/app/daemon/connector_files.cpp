// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/connector_files.hpp"

#include <algorithm>
#include <array>
#include <set>

#include <fmt/format.h>

#include "runtime/base/logging.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace {

// The names of the changed settings of sluice.toml that a reload does not apply.
std::vector<std::string> changed_start_settings(const config::DaemonConfig& running, const config::DaemonConfig& edited) {
  constexpr std::array kReloaded{"defaults.", "definitions.allow", "http.api_keys", "http.tls."};
  std::set<std::string> names;
  for (const auto& [one, other] : {std::pair(&running, &edited), std::pair(&edited, &running)}) {
    for (const auto& [path, value] : one->settings) {
      if (std::ranges::any_of(kReloaded, [&name = path](const char* prefix) { return name.starts_with(prefix); })) continue;
      if (!other->settings.contains(path) || other->settings.at(path) != value) names.insert(printable(path.substr(0, path.find('['))));
    }
  }
  if (running.http.tls.has_value() != edited.http.tls.has_value()) names.insert("http.tls");
  return {names.begin(), names.end()};
}

}  // namespace

ConnectorFiles::Loaded ConnectorFiles::load(bool dry_run) {
  // Taken first, so that an edit during the load counts as not loaded.
  Loaded loaded{.versions = definitions::configuration_files(daemon_)};
  config::DaemonConfig daemon = daemon_;
  if (!first_load_) {
    if (const auto reread = config::load_daemon_config(daemon.file, environment_)) {
      daemon.defaults = reread->defaults;
      daemon.definitions.allowed = reread->definitions.allowed;
      loaded.settings_needing_restart = changed_start_settings(daemon, *reread);
      if (!loaded.settings_needing_restart.empty()) {
        loaded.warnings.push_back(fmt::format("restart the daemon to apply these settings of {}: `{}`", daemon.file.string(),
                                              fmt::join(loaded.settings_needing_restart, "`, `")));
      }
    } else {
      loaded.daemon_is_valid = false;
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
