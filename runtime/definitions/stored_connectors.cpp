// SPDX-License-Identifier: Apache-2.0
#include "runtime/definitions/stored_connectors.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "runtime/base/log_access.hpp"
#include "runtime/config/cluster_rules.hpp"
#include "runtime/config/jobs/job_file.hpp"
#include "runtime/config/known_plugins.hpp"
#include "runtime/config/reading.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/definitions/amendment.hpp"
#include "runtime/definitions/document.hpp"

namespace sluice::definitions {
namespace {

Amendment amend_stored_definition = nullptr;

}  // namespace

void set_amendment(Amendment amend) {
  amend_stored_definition = amend;
}

Result<void> StoredConnectors::refresh(const config::DaemonConfig& daemon) {
  Candidates candidates;
  Result<void> read = read_changes(daemon, candidates);
  std::vector<Upgrade> upgrades;
  for (const auto& [key, next] : candidates) {
    if (const auto& previous = connectors_.at(key).config) upgrades.push_back({&*previous, &next});
  }
  const std::vector<std::string> rejections = check_upgrade_ ? check_upgrade_(upgrades) : std::vector<std::string>(upgrades.size());
  auto rejection = rejections.begin();
  for (auto& [key, next] : candidates) {
    Connector& connector = connectors_.at(key);
    if (connector.config) connector.error = *rejection++;
    if (connector.error.empty()) connector.config = std::move(next);
  }
  return read;
}

Result<void> StoredConnectors::read_changes(const config::DaemonConfig& daemon, Candidates& candidates) {
  // Inspects each plugin once. A definition names one plugin, so the calls do not overlap.
  config::KnownPlugins known;
  const config::SchemaSource schemas = [&](const std::string& plugin, const std::string& pin) {
    const config::WantedPlugin wanted(plugin, pin);
    if (!known.contains(wanted)) known.emplace(wanted, schemas_(plugin, pin));
    return known.at(wanted);
  };
  SLUICE_TRY(const auto revisions, store_->definition_revisions());
  generation_ += std::erase_if(connectors_, [&](const auto& item) { return !revisions.contains(item.first); });
  for (const auto& [key, revision] : revisions) {
    if (connectors_.contains(key) && connectors_.at(key).revision == revision) continue;
    const auto history = read_history(*store_, key);
    if (!history && !history.error().is(sluice::Errc::kDecode)) return fail(history.error());
    if (history && history->versions.empty()) continue;  // deleted since the listing
    Result<config::ConnectorConfig> result = history ? load(key, *history, daemon, schemas) : fail(history.error());
    connectors_[key].error = result ? "" : result.error().message();
    connectors_[key].revision = revision;
    if (result) candidates.emplace(key, *std::move(result));
    ++generation_;
  }
  return {};
}

Result<config::ConnectorConfig> StoredConnectors::load(const std::string& key, const History& history, const config::DaemonConfig& daemon,
                                                       const config::SchemaSource& schemas) {
  Connector& connector = connectors_[key];
  connector.entry = {.managed_by = history.managed_by, .version = history.active_number(), .stored_at = history.versions.front().stored_at};
  SLUICE_TRY(const History decrypted, decrypt_history(daemon.secret_keys, key, history));
  const Version& active = decrypted.versions.front();
  connector.entry.note = note_of(active);
  connector.entry.job = job_of(active);
  const std::string name = fmt::format("{}{} v{}", config::kStoredOrigin, key, active.number);
  SLUICE_TRY(Document document, require_document(boost::json::value(active.toml), name));
  if (amend_stored_definition != nullptr) amend_stored_definition(connector.entry.note, document.values);
  if (const std::string& job = connector.entry.job; !job.empty() && key.starts_with(job + "_"))
    document.positions.origin.job_table = config::table_of_end(key.substr(job.size() + 1), document.text("type"));
  auto reading = config::read_definition(document.tree(), daemon, schemas, config::ReadFor::kRunning);
  if (!reading.config) return fail(config::Errc::kInvalid, config::joined(reading.findings));
  logging::add_connector_secrets(reading.config->secrets);
  return *std::move(reading.config);
}

void StoredConnectors::invalidate() {
  for (auto& [key, connector] : connectors_) connector.revision = 0;
}

void StoredConnectors::invalidate(const std::string& key) {
  if (const auto found = connectors_.find(key); found != connectors_.end()) found->second.revision = 0;
}

bool StoredConnectors::replace(const config::ConnectorConfig& config) {
  const auto found = connectors_.find(config.key);
  if (found != connectors_.end()) found->second.config = config;
  return found != connectors_.end();
}

pipeline::DesiredState StoredConnectors::merge(const pipeline::DesiredState& files) const {
  pipeline::DesiredState out{.rejected = files.rejected};
  for (const pipeline::DesiredConnector& connector : files.connectors) {
    const config::ConnectorConfig& file = connector.config;
    if (const auto stored = connectors_.find(file.key); stored != connectors_.end()) {
      out.rejected.push_back(
          {std::filesystem::path(file.origin.file).filename().string(), file.origin.file,
           fmt::format("{}: error: connector '{}' is managed by the {}; delete it there to let this file take over", file.origin.file,
                       file.key, stored->second.entry.managed_by == ManagedBy::kApi ? "API" : "provider")});
    } else {
      out.connectors.push_back(connector);
    }
  }
  for (const auto& [key, connector] : connectors_) {
    if (connector.config) {
      out.connectors.push_back({.config = *connector.config, .config_rejected = connector.error});
    } else {
      out.rejected.push_back({key, std::string(config::kStoredOrigin) + key, connector.error});
    }
  }
  std::vector<config::ConnectorConfig> configs;
  configs.reserve(out.connectors.size());
  for (pipeline::DesiredConnector& connector : out.connectors) configs.push_back(std::move(connector.config));
  config::agree_on_topics(configs);
  for (std::size_t i = 0; i < configs.size(); ++i) out.connectors[i].config = std::move(configs[i]);
  return out;
}

Loaded StoredConnectors::describe(const pipeline::DesiredState& merged, const config::DaemonConfig& daemon) const {
  Loaded out{.daemon = daemon};
  for (const auto& [key, connector] : connectors_) (out.entries[key] = connector.entry).rejected = connector.error;
  out.is_valid = merged.rejected.empty();
  for (const pipeline::DesiredConnector& connector : merged.connectors) {
    const config::ConnectorConfig& settings = connector.config;
    Entry& entry = out.entries.try_emplace(settings.key, Entry{.file = settings.origin.file}).first->second;
    entry.streams = settings.streams;
    entry.file_text = settings.loaded.file_text;
    if (!settings.loaded.job.empty()) {
      entry.job = settings.loaded.job;
      entry.job_part = settings.loaded.expansion;
    }
    entry.rejected = connector.config_rejected;
    out.is_valid = out.is_valid && entry.rejected.empty();
    if (daemon.cluster && settings.node == config::kEveryNode) entry.running_key = config::key_on_node(settings.key, daemon.cluster->node);
  }
  for (const config::RejectedConnector& rejected : merged.rejected) {
    if (rejected.file.ends_with(".toml"))
      out.entries.try_emplace(rejected.key, Entry{.file = rejected.file, .rejected = rejected.message, .job = rejected.job});
  }
  for (auto& [key, entry] : out.entries) {
    if (entry.running_key.empty()) entry.running_key = key;
  }
  return out;
}

}  // namespace sluice::definitions
