// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/reloader.hpp"

#include <pthread.h>

#include <utility>

#include "runtime/base/logging.hpp"

namespace sluice::app {
namespace {

void log_reload(const pipeline::ReloadReport& report) {
  using enum pipeline::Change::Action;
  const logging::Logger log;
  for (const std::string& warning : report.warnings) log.warn("{}", warning);
  for (const pipeline::Change& change : report.changes) {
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

Reloader::Reloader(const config::DaemonConfig& daemon, config::SchemaSource schemas, Apply apply)
    : files_(daemon, std::move(schemas)), apply_(std::move(apply)), watch_interval_(daemon.reload.interval) {
  if (daemon.reload.watch) watch_.emplace(daemon.connectors_dir);
  thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

pipeline::ReloadReport Reloader::reload(bool dry_run) {
  const std::lock_guard lock(reload_mutex_);
  ConnectorFiles::Loaded loaded = files_.load(dry_run);
  pipeline::ReloadReport report{apply_(loaded.desired, dry_run), std::move(loaded.warnings)};
  if (!dry_run) log_reload(report);
  return report;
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
  for (;;) {
    std::unique_lock lock(request_mutex_);
    const auto is_requested = [this] { return requested_; };
    const bool requested =
        watch_ ? request_made_.wait_for(lock, stop, watch_interval_, is_requested) : request_made_.wait(lock, stop, is_requested);
    requested_ = false;
    lock.unlock();
    if (stop.stop_requested()) return;
    if (requested || (watch_ && watch_->poll())) reload(/*dry_run=*/false);
  }
}

}  // namespace sluice::app
