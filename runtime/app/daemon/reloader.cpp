// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/reloader.hpp"

#include <pthread.h>

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "runtime/app/daemon/credential_files.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/log_access.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/referenced_files.hpp"
#include "runtime/pipeline/topic_set.hpp"
#include "runtime/plugin/projects/releases.hpp"

namespace sluice::app {
namespace {

constexpr std::chrono::milliseconds kStorePollInterval{500};
constexpr std::chrono::seconds kTopicComparisonMax{3};
constexpr std::chrono::seconds kPluginRetryDelayMin{1};
constexpr std::chrono::seconds kPluginRetryDelayMax{60};

// The connectors that were rejected because their plugin timed out.
std::vector<config::RejectedConnector> timed_out_connectors(const pipeline::DesiredState& desired) {
  std::vector<config::RejectedConnector> found = desired.rejected;
  for (const pipeline::DesiredConnector& connector : desired.connectors)
    found.push_back({connector.config.key, connector.config.origin.file, connector.config_rejected});
  std::erase_if(found, [](const config::RejectedConnector& rejected) { return !config::is_plugin_timeout(rejected.message); });
  return found;
}

std::vector<FileDescriptor> hold_plugin_releases(const pipeline::DesiredState& desired) {
  std::set<std::string> seen;
  std::vector<FileDescriptor> held;
  for (const pipeline::DesiredConnector& connector : desired.connectors) {
    const std::string& file = connector.config.resolved_plugin.file;
    if (seen.insert(file).second) held.push_back(plugin::hold_release(file));
  }
  return held;
}

// A connector of `before` may not have stopped yet.
void retain_secrets(const pipeline::DesiredState& before, const pipeline::DesiredState& desired) {
  std::set<std::string> in_use;
  for (const auto* const state : {&before, &desired}) {
    for (const pipeline::DesiredConnector& connector : state->connectors)
      in_use.insert(connector.config.secrets.begin(), connector.config.secrets.end());
  }
  logging::retain_connector_secrets(in_use);
}

void log_reload(const pipeline::ReloadReport& report) {
  using enum pipeline::Change::Action;
  for (const std::string& warning : report.warnings) logging::Logger().warn("{}", warning);
  std::map<std::string, std::string> first_with_error;  // all connectors of a job have its error
  for (const pipeline::Change& change : report.changes) {
    const logging::Logger log(config::is_connector_key(change.key) ? change.key : "");
    if (change.action == kRejected) {
      log.error("connector {} is not started: {}", change.key, change.error);
    } else if (change.action == kFailed) {
      log.error("connector {} could not be updated: {}", change.key, change.error);
    } else if (!change.error.empty()) {
      const auto [first, is_new] = first_with_error.emplace(change.error, change.key);
      log.error("connector {} keeps its previous configuration: {}", change.key,
                is_new ? change.error : "see the error of " + first->second);
    } else if (change.plugin) {
      log.info("connector {} changed: plugin {} -> {}", change.key, change.plugin->previous_version, change.plugin->version);
    } else if (change.action != kUnchanged) {
      log.info("connector {} {}", change.key, pipeline::to_string(change.action));
    }
  }
}

}  // namespace

Reloader::Reloader(const config::DaemonConfig& daemon, Options options)
    : topics_(options.topics),
      before_load_(std::move(options.before_load)),
      upgrades_(options.upgrades),
      plugin_watch_(std::bind_front(&PluginUpgrades::file_stamps, &upgrades_)),
      files_(daemon, watched(options.schemas), std::bind_front(&PluginUpgrades::rejections, &upgrades_), std::move(options.open_logs)),
      stored_(options.store, watched(options.schemas), std::bind_front(&PluginUpgrades::rejections, &upgrades_)),
      apply_(std::move(options.apply)),
      loaded_(std::make_shared<definitions::Loaded>(definitions::Loaded{daemon})),
      polls_store_(options.shared_store),
      credential_watch_(options.supervisor, options.placer, upgrades_),
      watch_interval_(daemon.reload.interval) {
  if (daemon.reload.watch) watch_.emplace(config::runs_job_set(daemon) ? daemon.job_paths : std::vector{daemon.connectors_dir});
  thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

config::SchemaSource Reloader::watched(config::SchemaSource schemas) {
  return [this, schemas = std::move(schemas)](const std::string& plugin, const std::string& pin) {
    if (watch_) plugin_watch_.add(plugin);
    return schemas(plugin, pin);
  };
}

pipeline::ReloadReport Reloader::reload(bool dry_run) {
  const std::lock_guard lock(reload_mutex_);
  before_load_();
  ConnectorFiles::Loaded files = files_.load(dry_run);
  // At the first load the log may have no quorum yet; each connector compares its topics when it starts.
  const auto deadline = std::chrono::steady_clock::now() + kTopicComparisonMax;
  for (const pipeline::DesiredConnector& connector : files.desired.connectors) {
    if (!last_files_) break;
    if (std::chrono::steady_clock::now() > deadline) {
      files.warnings.emplace_back("the log is slow, so not all topic options were compared with the existing topics");
      break;
    }
    for (const std::string& warning : ignored_topic_options(connector.config))
      files.warnings.push_back(fmt::format("connector {}: {}", connector.config.key, warning));
  }
  if (dry_run) {
    definitions::StoredConnectors copy = stored_;
    copy.invalidate();
    if (const auto read = copy.refresh(files.daemon); !read) files.warnings.push_back(read.error().to_string());
    pipeline::DesiredState desired = copy.merge(files.desired);
    reject_incomplete_credentials(desired, applied_);
    std::vector<pipeline::Change> changes = apply_(desired, /*dry_run=*/true);
    upgrades_.add_versions(applied_, desired, changes);
    upgrades_.restart_outdated(desired, /*dry_run=*/true, changes);
    return {std::move(changes), std::move(files.warnings)};
  }
  refused_restarts_.clear();
  stored_.invalidate();
  // A cluster member must become ready without waiting for an election. The next poll loads its definitions.
  if (last_files_ || !files.daemon.cluster) std::ranges::move(refresh_stored(files.daemon), std::back_inserter(files.warnings));
  last_files_ = files;
  return apply_all(files, files.warnings, /*restarts_outdated=*/true);
}

Result<bool> Reloader::refresh_plugin(const std::string& key) {
  const std::lock_guard lock(reload_mutex_);
  const auto found = std::ranges::find_if(applied_.connectors, [&](const auto& one) { return upgrades_.running_key(one.config) == key; });
  if (found == applied_.connectors.end() || !found->config.enabled || !last_files_) return false;
  // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): apply_all replaces applied_
  const pipeline::DesiredConnector current = *found;
  const auto next = upgrades_.with_current_plugin(current.config);
  if (!next) {
    const std::string& why = next.error().message();
    // A timeout says nothing about the plugin, and the caller can repeat the request.
    if (!config::is_plugin_timeout(why)) {
      refused_restarts_[current.config.key] = why;
      (void)apply_all(*last_files_, {});
    }
    return fail(pipeline::Errc::kPluginRejected, fmt::format("{} was not restarted: {}", key, why));
  }
  const bool loads_again = !current.config_rejected.empty() || !changed_credentials(current.config).empty();
  if (next->resolved_plugin == current.config.resolved_plugin && !loads_again) return false;
  SLUICE_CHECK(upgrades_.release(key));
  refused_restarts_.erase(current.config.key);
  const bool is_stored = stored_.replace(*next);
  if (!is_stored) last_files_->desired = files_.replace(*next);
  // An earlier rejection may have been the plugin's. Loading the definition again clears it, but must not apply an edit.
  const std::string& file = current.config.origin.file;
  if (loads_again && is_stored) stored_.invalidate(current.config.key);
  if (loads_again && !is_stored && files::read(file).value_or("") == current.config.loaded.file_text)
    last_files_->desired = files_.load_again({file});
  const pipeline::ReloadReport report =
      apply_all(*last_files_, is_stored ? refresh_stored(last_files_->daemon) : std::vector<std::string>());
  const auto change = std::ranges::find(report.changes, key, &pipeline::Change::key);
  if (change == report.changes.end()) return false;
  if (change->action == pipeline::Change::Action::kFailed) return fail(pipeline::Errc::kBusy, change->error);
  return change->action == pipeline::Change::Action::kChanged;
}

void Reloader::retry_slow_plugins() {
  const std::lock_guard lock(reload_mutex_);
  if (!last_files_) return;
  std::set<std::string> slow_files;
  for (const config::RejectedConnector& connector : timed_out_connectors(applied_)) {
    if (connector.file.starts_with(config::kStoredOrigin)) {
      stored_.invalidate(connector.key);
    } else {
      slow_files.insert(connector.file);
    }
  }
  last_files_->desired = files_.load_again(slow_files);
  (void)apply_all(*last_files_, refresh_stored(last_files_->daemon));
}

void Reloader::refresh_credentials() {
  const std::lock_guard lock(reload_mutex_);
  const std::vector<const config::ConnectorConfig*> outdated = credential_watch_.poll(applied_);
  if (outdated.empty() || !last_files_) return;
  std::set<std::string> job_files;
  for (const config::ConnectorConfig* connector : outdated) {
    logging::Logger(connector->key).info("a secret or certificate file has changed; loading the connector again");
    if (connector->origin.file.starts_with(config::kStoredOrigin)) {
      stored_.invalidate(connector->key);
    } else {
      job_files.insert(connector->origin.file);
    }
  }
  const pipeline::DesiredState before = std::exchange(last_files_->desired, files_.load_again(job_files));
  // The other connectors of those jobs may be working with their old credentials.
  for (const pipeline::DesiredConnector& other : before.connectors) {
    const bool is_outdated = std::ranges::any_of(outdated, [&](const auto* one) { return one->key == other.config.key; });
    if (!is_outdated && job_files.contains(other.config.origin.file)) last_files_->desired = files_.replace(other.config);
  }
  (void)apply_all(*last_files_, refresh_stored(last_files_->daemon));
}

void Reloader::schedule_retry(bool is_needed) {
  const std::lock_guard lock(request_mutex_);
  if (!is_needed) {
    retry_delay_ = {};
    retry_at_.reset();
  } else if (!retry_at_) {
    retry_delay_ = std::clamp(retry_delay_ * 2, kPluginRetryDelayMin, kPluginRetryDelayMax);
    retry_at_ = std::chrono::steady_clock::now() + retry_delay_;
    logging::Logger().info("a plugin timed out; loading it again in {} s", retry_delay_.count());
    request_made_.notify_one();
  }
}

std::vector<std::string> Reloader::ignored_topic_options(const config::ConnectorConfig& connector) const {
  const auto current = loaded();
  const auto entry = std::ranges::find_if(
      current->entries, [&](const auto& known) { return known.first == connector.key || known.second.running_key == connector.key; });
  return pipeline::drifted_topics(topics_, connector,
                                  entry == current->entries.end() ? std::vector<config::StreamConfig>() : entry->second.streams);
}

pipeline::ReloadReport Reloader::apply_stored() {
  const std::lock_guard lock(reload_mutex_);
  if (!last_files_) return {};
  return apply_all(*last_files_, refresh_stored(last_files_->daemon));
}

void Reloader::poll_store() {
  const std::lock_guard lock(reload_mutex_);
  if (!last_files_) return;
  const std::uint64_t before = stored_.generation();
  std::vector<std::string> warnings = refresh_stored(last_files_->daemon);
  if (stored_.generation() != before) (void)apply_all(*last_files_, std::move(warnings));
}

bool Reloader::poll_referenced_files() {
  const definitions::FileVersions before = std::exchange(changed_at_last_poll_, definitions::changed_referenced_files(*loaded()));
  return !before.empty() && before == changed_at_last_poll_;
}

std::vector<std::string> Reloader::refresh_stored(const config::DaemonConfig& daemon) {
  const auto read = stored_.refresh(daemon);
  if (read) return {};
  const std::lock_guard lock(request_mutex_);
  polls_store_ = true;
  request_made_.notify_one();
  return {"cannot read the stored definitions, retrying: " + read.error().to_string()};
}

pipeline::ReloadReport Reloader::apply_all(const ConnectorFiles::Loaded& files, std::vector<std::string> warnings, bool restarts_outdated) {
  pipeline::DesiredState desired = stored_.merge(files.desired);
  // A new version of a stored definition was validated with the plugin that is on disk now.
  for (const pipeline::DesiredConnector& old : applied_.connectors) {
    const auto is_same = [&](const auto& one) { return one.config.origin == old.config.origin; };
    if (refused_restarts_.contains(old.config.key) && std::ranges::none_of(desired.connectors, is_same))
      refused_restarts_.erase(old.config.key);
  }
  std::vector<config::ReferencedFile> referenced;
  for (const pipeline::DesiredConnector& connector : desired.connectors) {
    for (config::ReferencedFile file : connector.config.referenced_files) {
      // A rejected edit leaves the versions of an earlier load. Only a further change is a reason to reload.
      if (!connector.config_rejected.empty()) file.version = config::file_version(file.path);
      referenced.push_back(std::move(file));
    }
  }
  reject_incomplete_credentials(desired, applied_);
  for (pipeline::DesiredConnector& connector : desired.connectors) {
    const auto refused = refused_restarts_.find(connector.config.key);
    if (refused != refused_restarts_.end()) connector.config_rejected = refused->second;
  }
  held_releases_ = hold_plugin_releases(desired);
  upgrades_.mark_unstartable(desired);
  const pipeline::DesiredState before = std::exchange(applied_, desired);
  auto loaded = std::make_shared<definitions::Loaded>(stored_.describe(desired, files.daemon));
  loaded->files = files.versions;
  loaded->referenced = std::move(referenced);
  loaded->is_valid = loaded->is_valid && files.daemon_is_valid;
  loaded->settings_needing_restart = files.settings_needing_restart.size();
  {
    const std::lock_guard lock(loaded_mutex_);
    loaded_ = std::move(loaded);
  }
  pipeline::ReloadReport report{apply_(desired, /*dry_run=*/false), std::move(warnings)};
  upgrades_.add_versions(before, desired, report.changes);
  if (restarts_outdated) upgrades_.restart_outdated(desired, /*dry_run=*/false, report.changes);
  log_reload(report);
  retain_secrets(before, desired);
  schedule_retry(!timed_out_connectors(desired).empty());
  const std::lock_guard lock(request_mutex_);
  has_credentials_ = std::ranges::any_of(desired.connectors, [](const pipeline::DesiredConnector& connector) {
    return std::ranges::any_of(connector.config.referenced_files, config::holds_credential);
  });
  request_made_.notify_one();
  return report;
}

std::shared_ptr<const definitions::Loaded> Reloader::loaded() const {
  const std::lock_guard lock(loaded_mutex_);
  return loaded_;
}

void Reloader::prepare_load() {
  const std::lock_guard lock(reload_mutex_);
  before_load_();
}

void Reloader::request() {
  const std::lock_guard lock(request_mutex_);
  requested_ = true;
  request_made_.notify_one();
}

void Reloader::stop() {
  thread_.request_stop();
  if (thread_.joinable()) thread_.join();
}

void Reloader::run(const std::stop_token& stop) {
  pthread_setname_np(pthread_self(), "sluice-reload");
  using Steady = std::chrono::steady_clock;
  for (Steady::time_point watch_at = Steady::now() + watch_interval_;;) {
    std::unique_lock lock(request_mutex_);
    const bool polls = polls_store_;
    const bool watches_credentials = has_credentials_;
    const auto woken = [&, retry_at = retry_at_] {
      return requested_ || polls_store_ != polls || retry_at_ != retry_at || has_credentials_ != watches_credentials;
    };
    Steady::time_point until = retry_at_.value_or(Steady::time_point::max());
    if (polls || watch_ || watches_credentials) until = std::min(until, watch_at);
    if (polls) until = std::min(until, Steady::now() + kStorePollInterval);
    if (until != Steady::time_point::max()) {
      request_made_.wait_until(lock, stop, until, woken);
    } else {
      request_made_.wait(lock, stop, woken);
    }
    const bool requested = std::exchange(requested_, false);
    const bool retry_due = retry_at_ && Steady::now() >= *retry_at_;
    if (retry_due) retry_at_.reset();
    lock.unlock();
    if (stop.stop_requested()) return;
    const bool watch_due = Steady::now() >= watch_at;
    if (requested || (watch_due && watch_ && (watch_->poll() || poll_referenced_files() || plugin_watch_.poll()))) {
      reload(/*dry_run=*/false);
    } else if (retry_due) {
      retry_slow_plugins();
    } else if (polls) {
      poll_store();
    }
    if (watch_due && watches_credentials && !watch_) refresh_credentials();
    if (watch_due) watch_at = Steady::now() + watch_interval_;
  }
}

}  // namespace sluice::app
