// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/reloader.hpp"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include "runtime/app/daemon/credential_files.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/loaded/referenced_files.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::app {
namespace {

constexpr std::chrono::milliseconds kStorePollInterval{500};
constexpr std::chrono::seconds kTopicComparisonMax{3};

void log_reload(const pipeline::ReloadReport& report) {
  using enum pipeline::Change::Action;
  for (const std::string& warning : report.warnings) logging::Logger().warn("{}", warning);
  for (const pipeline::Change& change : report.changes) {
    const logging::Logger log(config::is_connector_key(change.key) ? change.key : "");
    if (change.action == kRejected) {
      log.error("connector {} is not started: {}", change.key, change.error);
    } else if (change.action == kFailed) {
      log.error("connector {} could not be updated: {}", change.key, change.error);
    } else if (!change.error.empty()) {
      log.error("connector {} keeps its previous configuration: {}", change.key, change.error);
    } else if (change.action != kUnchanged) {
      log.info("connector {} {}", change.key, pipeline::to_string(change.action));
    }
  }
}

}  // namespace

Reloader::Reloader(const config::DaemonConfig& daemon, Options options)
    : topics_(options.topics),
      files_(daemon, options.schemas),
      stored_(options.store, options.schemas),
      apply_(std::move(options.apply)),
      loaded_(std::make_shared<definitions::Loaded>(definitions::Loaded{daemon})),
      polls_store_(options.shared_store),
      watch_interval_(daemon.reload.interval) {
  if (daemon.reload.watch) watch_.emplace(daemon.connectors_dir);
  thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

pipeline::ReloadReport Reloader::reload(bool dry_run) {
  const std::lock_guard lock(reload_mutex_);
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
    return {apply_(desired, /*dry_run=*/true), std::move(files.warnings)};
  }
  stored_.invalidate();
  // A cluster member must become ready without waiting for an election. The next poll loads its definitions.
  if (last_files_ || !files.daemon.cluster) std::ranges::move(refresh_stored(files.daemon), std::back_inserter(files.warnings));
  last_files_ = files;
  return apply_all(files, files.warnings);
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

pipeline::ReloadReport Reloader::apply_all(const ConnectorFiles::Loaded& files, std::vector<std::string> warnings) {
  pipeline::DesiredState desired = stored_.merge(files.desired);
  std::vector<config::ReferencedFile> referenced;
  for (const pipeline::DesiredConnector& connector : desired.connectors) {
    for (config::ReferencedFile file : connector.config.referenced_files) {
      // A rejected edit leaves the versions of an earlier load. Only a further change is a reason to reload.
      if (!connector.config_rejected.empty()) file.version = config::file_version(file.path);
      referenced.push_back(std::move(file));
    }
  }
  reject_incomplete_credentials(desired, applied_);
  applied_ = desired;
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
  log_reload(report);
  return report;
}

std::shared_ptr<const definitions::Loaded> Reloader::loaded() const {
  const std::lock_guard lock(loaded_mutex_);
  return loaded_;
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
    const auto woken = [&] { return requested_ || polls_store_ != polls; };
    if (polls || watch_) {
      request_made_.wait_until(lock, stop, polls ? std::min(watch_at, Steady::now() + kStorePollInterval) : watch_at, woken);
    } else {
      request_made_.wait(lock, stop, woken);
    }
    const bool requested = std::exchange(requested_, false);
    lock.unlock();
    if (stop.stop_requested()) return;
    const bool watch_due = Steady::now() >= watch_at;
    if (requested || (watch_due && watch_ && (watch_->poll() || poll_referenced_files()))) {
      reload(/*dry_run=*/false);
    } else if (polls) {
      poll_store();
    }
    if (watch_due) watch_at = Steady::now() + watch_interval_;
  }
}

}  // namespace sluice::app
