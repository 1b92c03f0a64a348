// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/connector_files.hpp"

#include <algorithm>
#include <array>
#include <set>

#include <fmt/format.h>

#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/log_access.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/jobs/history.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/jobs/left_data.hpp"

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

void remember_jobs(const config::ConnectorSet& set, const config::DaemonConfig& daemon, const config::Environment& environment) {
  for (const config::ConnectorConfig& connector : set.connectors) {
    const config::LoadedForms& loaded = connector.loaded;
    if (loaded.job.empty()) continue;
    for (const std::string& note : loaded.notes) logging::Logger().info("job `{}`: {}", loaded.job, note);
    config::remember_job_place(loaded.job, loaded.job_data_dir.empty() ? daemon.data_dir.string() : loaded.job_data_dir, environment);
  }
  for (const auto& [path, record] : set.job_records) {
    if (!record.notice.empty()) logging::Logger().info("{}", record.notice);
  }
  if (const auto stored = config::store_job_records(set.job_records); !stored)
    logging::Logger().warn("a later edit of a job file cannot be compared with this run: {}", stored.error().message());
}

}  // namespace

ConnectorFiles::Loaded ConnectorFiles::load(bool dry_run) {
  // Taken first, so that an edit during the load counts as not loaded.
  Loaded loaded{.versions = definitions::configuration_files(daemon_)};
  config::DaemonConfig daemon = daemon_;
  if (!first_load_) {
    if (const auto reread = config::reload_daemon_config(daemon, environment_)) {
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
  if (!dry_run) open_logs_(set);
  if (!dry_run) remember_jobs(set, daemon_, environment_);
  loaded.desired = accept(std::move(set), previous_);
  loaded.daemon = daemon;

  if (!dry_run) {
    daemon_ = std::move(daemon);
    previous_ = loaded.desired;
    first_load_ = false;
  }
  return loaded;
}

pipeline::DesiredState ConnectorFiles::accept(config::ConnectorSet set, const pipeline::DesiredState& previous) const {
  std::vector<definitions::Upgrade> upgrades;
  for (const config::ConnectorConfig& next : set.connectors) {
    logging::add_connector_secrets(next.secrets);
    const auto old = std::ranges::find_if(previous.connectors, [&](const auto& other) { return other.config.key == next.key; });
    if (old != previous.connectors.end()) upgrades.push_back({&old->config, &next});
  }
  const std::vector<std::string> rejections = check_upgrade_(upgrades);
  std::set<std::string> rejected_keys;
  for (std::size_t i = 0; i < upgrades.size(); ++i) {
    if (rejections[i].empty()) continue;
    set.rejected.push_back({upgrades[i].next->key, upgrades[i].next->origin.file, rejections[i]});
    rejected_keys.insert(upgrades[i].next->key);
  }
  std::erase_if(set.connectors, [&](const config::ConnectorConfig& next) { return rejected_keys.contains(next.key); });
  return pipeline::to_desired_state(std::move(set), previous);
}

pipeline::DesiredState ConnectorFiles::load_again(const std::set<std::string>& files) {
  if (files.empty()) return previous_;
  config::ConnectorSet set = config::load_connectors(daemon_, environment_, schemas_, files);
  open_logs_(set);
  remember_jobs(set, daemon_, environment_);
  // A file that has disappeared, or has taken the key of another connector, keeps its state until the next load().
  std::erase_if(set.rejected, [&](const config::RejectedConnector& rejected) { return !files.contains(rejected.file); });
  std::erase_if(set.connectors, [&](const config::ConnectorConfig& next) {
    return std::ranges::any_of(previous_.connectors,
                               [&](const auto& old) { return old.config.key == next.key && old.config.origin.file != next.origin.file; });
  });
  std::set<std::string> read;
  for (const config::ConnectorConfig& connector : set.connectors) read.insert(connector.origin.file);
  for (const config::RejectedConnector& rejected : set.rejected) read.insert(rejected.file);
  pipeline::DesiredState replaced;
  for (pipeline::DesiredConnector& old : std::exchange(previous_.connectors, {}))
    (read.contains(old.config.origin.file) ? replaced : previous_).connectors.push_back(std::move(old));
  std::erase_if(previous_.rejected, [&](const config::RejectedConnector& rejected) { return read.contains(rejected.file); });
  pipeline::DesiredState loaded = accept(std::move(set), replaced);
  std::ranges::move(loaded.connectors, std::back_inserter(previous_.connectors));
  std::ranges::move(loaded.rejected, std::back_inserter(previous_.rejected));
  std::ranges::sort(previous_.connectors, {}, [](const pipeline::DesiredConnector& connector) { return connector.config.key; });
  return previous_;
}

pipeline::DesiredState ConnectorFiles::replace(const config::ConnectorConfig& config) {
  for (pipeline::DesiredConnector& connector : previous_.connectors) {
    if (connector.config.key == config.key) connector.config = config;
  }
  return previous_;
}

Result<void> require_valid_job_file(const config::DaemonConfig& daemon) {
  if (!config::runs_one_job_file(daemon) && !config::runs_job_set(daemon)) return {};
  const auto set = config::load_connectors(daemon, config::process_environment(), schemas_of(make_plugin_catalog(daemon, {})));
  for (const config::ConnectorConfig& connector : set.connectors) {
    const std::string data_dir = config::runs_job_set(daemon) ? connector.loaded.job_data_dir : daemon.data_dir.string();
    SLUICE_CHECK(config::refuse_job_of_other_daemon(connector.origin.file, data_dir));
  }
  if (!set.connectors.empty() || set.rejected.empty() || config::is_plugin_timeout(set.rejected.front().message)) return {};
  return fail(config::Errc::kInvalid, set.rejected.front().message);
}

}  // namespace sluice::app
