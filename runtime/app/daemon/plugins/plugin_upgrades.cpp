// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/plugins/plugin_upgrades.hpp"

#include <algorithm>
#include <future>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "runtime/app/commands/offline/check_connector.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/plugin_version.hpp"
#include "runtime/config/cluster_rules.hpp"
#include "runtime/config/known_plugins.hpp"
#include "runtime/config/plugin_config.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/pipeline/supervisor/audit.hpp"

namespace sluice::app {
namespace {

std::string plugin_rejection(const config::ConnectorConfig& connector, std::vector<config::Finding> findings) {
  for (config::Finding& finding : findings) {
    finding.message =
        fmt::format("version {} of the plugin `{}` is rejected: {}", connector.resolved_plugin.version, connector.plugin, finding.message);
  }
  return config::joined(findings);
}

std::optional<config::Finding> upgrade_trial_error(const config::ConnectorConfig& connector, const plugin::UpgradeTrial& trial,
                                                   const Result<std::optional<plugin::Outcome>>& result) {
  if (trial.state_version == 0 || !result || !*result) return validation_error(connector, result);
  return config::error_at(connector.origin,
                          fmt::format("it cannot migrate the stored state from version {} to {}: {} [{}]", trial.state_version,
                                      connector.resolved_plugin.state_version, (*result)->text, (*result)->code));
}

}  // namespace

PluginUpgrades::PluginUpgrades(const config::DaemonConfig& daemon, std::shared_ptr<plugin::PluginCatalog> plugins,
                               const store::Store& store, pipeline::Supervisor& supervisor)
    : daemon_(daemon), plugins_(std::move(plugins)), store_(store), supervisor_(supervisor) {}

std::string PluginUpgrades::running_key(const config::ConnectorConfig& connector) const {
  if (connector.node != config::kEveryNode) return connector.key;
  if (daemon_.kafka) return config::key_on_node(connector.key, daemon_.kafka->node);
  return daemon_.cluster ? config::key_on_node(connector.key, daemon_.cluster->node) : connector.key;
}

std::optional<pipeline::LoadedCode> PluginUpgrades::other_code(const config::ConnectorConfig& connector) const {
  auto code = supervisor_.loaded_code(running_key(connector));
  if (code && code->digest == connector.resolved_plugin.code_digest && code->version == connector.resolved_plugin.version) code.reset();
  return code;
}

std::vector<std::string> PluginUpgrades::rejections(const std::vector<definitions::Upgrade>& upgrades) const {
  std::map<std::string, std::vector<std::size_t>> by_file;
  for (std::size_t i = 0; i < upgrades.size(); ++i) {
    const auto& [previous, next] = upgrades[i];
    if (!previous->enabled || !next->enabled || config::is_pinned_elsewhere(daemon_, next->node)) continue;
    if (previous->resolved_plugin != next->resolved_plugin || other_code(*next)) by_file[next->resolved_plugin.file].push_back(i);
  }
  std::vector<std::string> out(upgrades.size());
  const auto check = [&](const std::vector<std::size_t>& indices) {
    std::vector<definitions::Upgrade> group(indices.size());
    std::ranges::transform(indices, group.begin(), [&](std::size_t i) { return upgrades[i]; });
    std::vector<std::string> found = rejections_by_plugin(group);
    for (std::size_t i = 0; i < indices.size(); ++i) out[indices[i]] = std::move(found[i]);
  };
  std::vector<std::future<void>> running;
  for (const auto& [file, indices] : by_file) {
    if (running.size() >= config::kPluginsAskedAtOnceMax) running[running.size() - config::kPluginsAskedAtOnceMax].wait();
    running.push_back(std::async(std::launch::async, check, indices));
  }
  for (std::future<void>& each : running) each.get();
  return out;
}

std::vector<std::string> PluginUpgrades::rejections_by_plugin(const std::vector<definitions::Upgrade>& upgrades) const {
  const auto placed = plugins_->place(upgrades.front().next->resolved_plugin.file);
  std::vector<std::vector<config::Finding>> findings(upgrades.size());
  std::vector<plugin::UpgradeTrial> trials;
  std::vector<std::size_t> owners;  // the upgrade of each trial
  for (std::size_t i = 0; i < upgrades.size(); ++i) {
    const auto& [previous, next] = upgrades[i];
    trials.push_back({.request = trial_request(*next)});
    if (placed) findings[i] = check_capabilities(*next, placed->description);
    const bool must_know = next->resolved_plugin.state_version != previous->resolved_plugin.state_version;
    if (placed && findings[i].empty()) findings[i] = add_migrations(*next, must_know, trials);
    owners.resize(trials.size(), i);
  }
  auto tried = placed ? plugin::try_upgrade(*placed, trials, daemon_.plugin_probe_timeout) : fail(placed.error());
  const plugin::TrialResults results = tried ? *std::move(tried) : plugin::TrialResults(trials.size(), fail(tried.error()));
  for (std::size_t i = 0; i < trials.size(); ++i) {
    if (!findings[owners[i]].empty()) continue;
    auto error = upgrade_trial_error(*upgrades[owners[i]].next, trials[i], results[i]);
    if (error) findings[owners[i]].push_back(*std::move(error));
  }
  std::vector<std::string> out(upgrades.size());
  for (std::size_t i = 0; i < upgrades.size(); ++i) out[i] = plugin_rejection(*upgrades[i].next, std::move(findings[i]));
  return out;
}

void PluginUpgrades::mark_unstartable(pipeline::DesiredState& desired) const {
  if (!daemon_.cluster && !daemon_.kafka) return;
  // A library starts from its private copy. Any other connector starts from the file as it is now.
  std::map<std::string, Result<plugin::PluginDescription>> on_disk;
  std::vector<pipeline::DesiredConnector*> with_other_code;
  for (pipeline::DesiredConnector& connector : desired.connectors) {
    const config::ConnectorConfig& kept = connector.config;
    const config::ResolvedPlugin& resolved = kept.resolved_plugin;
    if (connector.config_rejected.empty() || !kept.enabled || config::is_pinned_elsewhere(daemon_, kept.node)) continue;
    if (plugins_->retained(resolved.code_digest)) continue;
    // Another inspection would time out too. The daemon retries by itself.
    connector.can_start = !config::is_plugin_timeout(connector.config_rejected);
    if (!connector.can_start) continue;
    if (!on_disk.contains(resolved.file)) on_disk.emplace(resolved.file, plugins_->inspect(resolved.file));
    const auto& found = on_disk.at(resolved.file);
    connector.can_start = found && (kept.plugin_version.empty() || pin_admits(kept.plugin_version, found->version));
    if (connector.can_start && found->code_digest != resolved.code_digest) with_other_code.push_back(&connector);
  }
  std::vector<config::ConnectorConfig> current;
  current.reserve(with_other_code.size());
  std::vector<definitions::Upgrade> upgrades;
  for (const pipeline::DesiredConnector* connector : with_other_code) {
    config::ConnectorConfig& next = current.emplace_back(connector->config);
    const plugin::PluginDescription& found = *on_disk.at(next.resolved_plugin.file);
    next.resolved_plugin.code_digest = found.code_digest;
    for (const auto& offered : found.connectors) {
      if (!offered.is_sink && (next.connector.empty() || offered.id == next.connector))
        next.resolved_plugin.state_version = offered.state_version;
    }
    upgrades.push_back({&connector->config, &next});
  }
  const std::vector<std::string> why = rejections(upgrades);
  for (std::size_t i = 0; i < why.size(); ++i) with_other_code[i]->can_start = why[i].empty();
}

std::vector<config::Finding> PluginUpgrades::check_stored_state(const config::ConnectorConfig& connector) const {
  std::vector<plugin::UpgradeTrial> unused;
  return add_migrations(connector, /*must_know=*/false, unused);
}

std::vector<config::Finding> PluginUpgrades::add_migrations(const config::ConnectorConfig& connector, bool must_know,
                                                            std::vector<plugin::UpgradeTrial>& trials) const {
  if (connector.type != config::ConnectorType::kSource || !connector.enabled) return {};
  config::ConnectorConfig running = connector;
  running.key = running_key(connector);
  const auto states = pipeline::newest_source_states(store_, running);
  if (!states && !must_know) return {};
  if (!states) return {config::error_at(connector.origin, "cannot read the version of the stored state: " + states.error().to_string())};
  for (const auto& [split, state] : states->newest) {
    // Version 0 has only counts.
    if (state.state_version != 0 && state.state_version < connector.resolved_plugin.state_version)
      trials.push_back({trial_request(connector), state.state_version, state.bytes});
    if (state.state_version <= connector.resolved_plugin.state_version) continue;
    return {config::error_at(connector.origin,
                             fmt::format("it reads state versions up to {}, but version {} of the plugin has stored state version {}; "
                                         "install that version or a later one [pipeline.newer_state]",
                                         connector.resolved_plugin.state_version, state.writer_version, state.state_version))};
  }
  return {};
}

Result<config::ConnectorConfig> PluginUpgrades::with_current_plugin(const config::ConnectorConfig& connector) const {
  const auto reject = [&](const std::string& why) {
    const config::Finding finding = config::error_at(connector.origin, fmt::format("the plugin `{}` {}", connector.plugin, why));
    return fail(pipeline::Errc::kPluginRejected, config::to_string(finding));
  };
  auto offered = schemas_of(plugins_)(connector.plugin, connector.plugin_version);
  if (!offered) return reject(fmt::format("cannot be used: {} [{}]", offered.error().message(), offered.error().code()));
  std::erase_if(*offered, [&](const config::PluginConnector& one) {
    return one.type != connector.type || (!connector.connector.empty() && one.id != connector.connector);
  });
  if (offered->empty()) return reject("no longer contains this connector");
  if (offered->size() > 1) return reject("now contains several connectors of this type; select one with `connector`");
  const config::PluginConnector& found = offered->front();
  config::ConnectorConfig next = connector;
  next.resolved_plugin = found.resolved;
  next.node_local = found.node_local || connector.safeguards.has_local_setting;
  next.parallel = found.parallel;
  std::string why = rejections({definitions::Upgrade{&connector, &next}}).front();
  if (why.empty() && next.resolved_plugin != connector.resolved_plugin) {
    std::vector<config::Finding> findings;
    config::judge_by_json_schema({next.plugin_config_json, next.plugin_config_origins}, found.config_schema_json, findings);
    why = plugin_rejection(next, std::move(findings));
  }
  if (!why.empty()) return fail(pipeline::Errc::kPluginRejected, why);
  return next;
}

void PluginUpgrades::retain_libraries(const pipeline::DesiredState& desired) const {
  for (const pipeline::DesiredConnector& connector : desired.connectors) {
    const config::ConnectorConfig& settings = connector.config;
    if (!settings.enabled || config::is_pinned_elsewhere(daemon_, settings.node)) continue;
    // Without a copy the connector starts from the file, and reports any error then.
    if (const auto copied = plugins_->retain(settings.resolved_plugin.file, settings.resolved_plugin.code_digest); !copied)
      logging::Logger(settings.key).debug("cannot copy the plugin: {}", copied.error().to_string());
  }
}

void PluginUpgrades::add_versions(const pipeline::DesiredState& before, const pipeline::DesiredState& after,
                                  std::vector<pipeline::Change>& changes) const {
  for (const pipeline::DesiredConnector& connector : after.connectors) {
    const config::ConnectorConfig& next = connector.config;
    const auto old = std::ranges::find_if(before.connectors, [&](const auto& other) { return other.config.key == next.key; });
    if (old == before.connectors.end() || old->config.plugin != next.plugin) continue;
    const config::ResolvedPlugin& previous = old->config.resolved_plugin;
    if (previous.code_digest == next.resolved_plugin.code_digest && previous.version == next.resolved_plugin.version) continue;
    const auto change = std::ranges::find(changes, running_key(next), &pipeline::Change::key);
    if (change != changes.end() && change->action == pipeline::Change::Action::kChanged)
      change->plugin = pipeline::Change::Plugin{previous.version, next.resolved_plugin.version};
  }
}

void PluginUpgrades::restart_outdated(const pipeline::DesiredState& desired, bool dry_run, std::vector<pipeline::Change>& changes) const {
  using enum pipeline::Change::Action;
  for (const pipeline::DesiredConnector& connector : desired.connectors) {
    const auto code = connector.config_rejected.empty() ? other_code(connector.config) : std::nullopt;
    if (!code) continue;
    const auto change = std::ranges::find(changes, running_key(connector.config), &pipeline::Change::key);
    if (change == changes.end() || change->action != kUnchanged) continue;
    if (const auto restarted = dry_run ? Result<void>() : supervisor_.restart(change->key); !restarted) {
      *change = {change->key, kFailed, restarted.error().message()};
    } else if (!code->digest.empty()) {
      change->action = kChanged;
      change->plugin = pipeline::Change::Plugin{code->version, connector.config.resolved_plugin.version};
    }
  }
}

}  // namespace sluice::app
