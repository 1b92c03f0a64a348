// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "runtime/app/daemon/mirrors/sink_watch.hpp"
#include "runtime/app/daemon/mirrors/verify_service.hpp"
#include "runtime/placement/placer.hpp"

namespace sluice::app {

// Finds the tables that this node's mirror sinks lack, and requests their snapshots or names them in the sink's status. It also drives
// their scheduled comparisons.
class TableWatch {
 public:
  // A daemon's watch has a thread. A one-off job calls check() instead. The references outlive join().
  TableWatch(const pipeline::Supervisor& supervisor, const store::Store& store, bool is_one_off)
      : supervisor_(supervisor), store_(store), is_one_off_(is_one_off) {}

  // Call it once, before the routes are wrapped.
  void add_routes(http::Router& router) { verify_.add_route(router); }
  // Call it once, after `placer` has wrapped the routes.
  void start(const placement::Placer& placer, http::Router& router);
  // Sets this node's connector definitions. [any thread]
  void watch(const pipeline::DesiredState& desired);
  // Looks at each sink once. Returns what a one-off job must still wait for, or an empty text. One thread at a time; blocks.
  [[nodiscard]] std::string check();
  // Adds the conditions of a sink. [any thread]
  void amend(pipeline::ConnectorStatus& status) const;
  // Interrupts the calls to sources.
  void request_stop() { stop_.request_stop(); }
  void join();

 private:
  void run();

  const pipeline::Supervisor& supervisor_;
  const store::Store& store_;
  const bool is_one_off_;
  const placement::Placer* placer_ = nullptr;
  std::optional<SourceClient> sources_;
  std::map<std::string, SinkWatch> sinks_;  // only check() changes it
  std::stop_source stop_;
  VerifyService verify_{supervisor_, store_, stop_.get_token()};
  mutable std::mutex mutex_;  // guards the next three
  std::shared_ptr<const pipeline::DesiredState> desired_;
  Clock::Monotonic desired_at_{};
  std::map<std::string, std::vector<plugin::Condition>> conditions_;
  std::condition_variable_any changed_;
  std::thread thread_;
};

}  // namespace sluice::app
