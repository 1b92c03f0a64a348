// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "runtime/app/ends/end_reader.hpp"
#include "runtime/pipeline/status.hpp"
#include "runtime/pipeline/supervisor/desired_state.hpp"

namespace sluice::app {

// Gives a sink a warning while its topic does not match its source's. Polls the log only while that is possible. Thread-safe.
class MismatchWatch {
 public:
  // All references outlive the watch. A one-off job does not poll: it calls check() when its records have moved.
  MismatchWatch(const config::DaemonConfig& daemon, const store::Store& store, const EndReader& reader, bool is_one_off)
      : daemon_(daemon), store_(store), reader_(reader), is_one_off_(is_one_off) {}

  void watch(const pipeline::DesiredState& desired);
  // Updates the warnings. Blocks on the log.
  void check();
  // Does not block.
  void amend(pipeline::ConnectorStatus& status) const;
  // Does not block. The destructor waits for a check in progress.
  void request_stop();

 private:
  void poll(const std::stop_token& stop);

  const config::DaemonConfig& daemon_;
  const store::Store& store_;
  const EndReader& reader_;
  bool is_one_off_;
  mutable std::mutex mutex_;  // guards the rest
  std::condition_variable_any changed_;
  std::shared_ptr<const JobEnds> ends_;                // null if there is nothing to check
  std::map<std::string, plugin::Condition> warnings_;  // by sink
  bool is_stopped_ = false;
  std::jthread thread_;
};

}  // namespace sluice::app
