// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "runtime/pipeline/supervisor/crew.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::pipeline {

// Looks at the connectors from one thread, whatever their workers do. It checks the expiry of their certificates, runs their action
// check_resources, and enforces their StallLimit. It does nothing in a one-off job. Thread-safe.
class ConnectorMonitor {
 public:
  // Both arguments outlive the monitor. It holds no lock while it calls the supervisor.
  ConnectorMonitor(Supervisor& supervisor, const Supervisor::Options& options);
  ~ConnectorMonitor();

  // A plugin in another process has `process.call_timeout` instead of a StallLimit.
  void add(const Crew& crew, bool is_in_process);
  void remove(const std::string& key);
  // Adds the findings to a connector's status.
  void amend(ConnectorStatus& status) const;
  // Cancels the running check, and waits for the thread.
  void stop();

 private:
  struct Subject;

  void run(const std::stop_token& stop);
  // The part of a turn that does not call the plugin.
  void look_at(Subject& subject) const;
  void find_check(Subject& subject) const;
  void check_resources(Subject& subject, const std::stop_token& stop) const;

  Supervisor& supervisor_;
  const Supervisor::Options& options_;
  mutable std::mutex mutex_;
  std::condition_variable_any added_;
  std::map<std::string, std::shared_ptr<Subject>> subjects_;
  bool has_new_subject_ = false;
  std::jthread thread_;
};

}  // namespace sluice::pipeline
