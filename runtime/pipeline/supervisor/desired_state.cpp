// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/desired_state.hpp"

#include <array>
#include <filesystem>
#include <set>
#include <utility>

namespace sluice::pipeline {
namespace {

// A file with a syntax error has no readable key, and a renamed file has another path, so either may match.
bool rejection_covers(const config::RejectedConnector& rejected, const config::ConnectorConfig& connector) {
  const std::filesystem::path rejected_path = rejected.file;
  if (!rejected_path.is_absolute()) return false;  // an environment variable that names no connector
  const std::filesystem::path file = connector.origin.file;
  if (!rejected.job.empty() && rejected.job == connector.loaded.job) return true;
  return rejected.key == connector.key || rejected_path == file || rejected_path / file.filename() == file;
}

config::ConnectorConfig effective_settings(config::ConnectorConfig config) {
  config.origin = {};
  config.plugin_config_origins.clear();
  config.secrets.clear();
  for (config::StreamConfig& stream : config.streams) stream = {.name = stream.name, .topic = {}};
  return config;
}

}  // namespace

DesiredState to_desired_state(config::ConnectorSet loaded, const DesiredState& previous) {
  DesiredState desired;
  std::set<std::string> defined;
  for (config::ConnectorConfig& config : loaded.connectors) {
    defined.insert(config.key);
    desired.connectors.push_back({.config = std::move(config)});
  }
  for (config::RejectedConnector& rejected : loaded.rejected) {
    bool has_previous = false;
    std::set<std::string> job_files;  // a job is kept as a whole
    for (const DesiredConnector& old : previous.connectors) {
      if (!old.config.loaded.job.empty() && !defined.contains(old.config.key) && rejection_covers(rejected, old.config))
        job_files.insert(old.config.origin.file);
    }
    for (const DesiredConnector& old : previous.connectors) {
      if (defined.contains(old.config.key) || !(rejection_covers(rejected, old.config) || job_files.contains(old.config.origin.file)))
        continue;
      defined.insert(old.config.key);
      desired.connectors.push_back({old.config, old.placement, rejected.message});
      has_previous = true;
    }
    if (!has_previous) desired.rejected.push_back(std::move(rejected));
  }
  return desired;
}

bool needs_restart(const DesiredConnector& current, const DesiredConnector& desired) {
  return current.placement != desired.placement || current.partitions != desired.partitions ||
         effective_settings(current.config) != effective_settings(desired.config);
}

std::string_view to_string(Change::Action action) {
  static constexpr std::array kNames{"unchanged", "added", "changed", "removed", "rejected", "failed"};
  return kNames.at(static_cast<std::size_t>(action));
}

}  // namespace sluice::pipeline
