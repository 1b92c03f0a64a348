// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "runtime/app/daemon/connector_files.hpp"
#include "runtime/app/daemon/directory_watch.hpp"

namespace sluice::app {

// Loads the connector files and applies them: on request, and when they change if [reload] watch is set. Thread-safe.
class Reloader {
 public:
  // Brings the connectors to the desired state or, in a dry run, only plans that. Never called concurrently.
  using Apply = std::function<std::vector<pipeline::Change>(const pipeline::DesiredState& desired, bool dry_run)>;

  Reloader(const config::DaemonConfig& daemon, config::SchemaSource schemas, Apply apply);

  // Blocks until the files are applied, and logs what changed.
  pipeline::ReloadReport reload(bool dry_run);
  // Reloads in the background. Requests made during a reload cause one more.
  void request();
  // Ends background reloads, and waits for one that is running.
  void stop();

 private:
  void run(const std::stop_token& stop);

  std::mutex reload_mutex_;  // guards the next two
  ConnectorFiles files_;
  Apply apply_;

  std::mutex request_mutex_;
  std::condition_variable_any request_made_;
  bool requested_ = false;

  std::optional<DirectoryWatch> watch_;
  std::chrono::milliseconds watch_interval_;
  std::jthread thread_;
};

}  // namespace sluice::app
