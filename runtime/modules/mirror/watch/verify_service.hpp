// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "runtime/modules/mirror/watch/sink_watch.hpp"
#include "runtime/modules/mirror/watch/verify_schedule.hpp"

namespace sluice::app {

// Keeps the results of comparisons for this node's sinks, and runs their schedules.
class VerifyService {
 public:
  // The references outlive join(). `shutdown` interrupts the comparisons.
  VerifyService(const pipeline::Supervisor& supervisor, const store::Store& store, std::stop_token shutdown)
      : supervisor_(supervisor), store_(store), shutdown_(std::move(shutdown)) {}

  // Adds the route through which `sluice mirror verify` reports its results.
  void add_route(http::Router& router);
  // Call it once, with routes that reach the connectors of all nodes.
  void connect(const http::Router& router) { router_ = router; }
  // Sets this node's connector definitions. [any thread]
  void watch(const pipeline::DesiredState& desired);
  // Starts and stops the comparisons. `mirrors` has the running sinks of this node, as in SinkWatch::look. One thread at a time; blocks.
  void tick(const SinkWatch::Surroundings& around,
            const std::vector<std::pair<const SinkWatch*, const pipeline::ConnectorStatus*>>& mirrors);
  // Adds a sink's results. [any thread]
  void amend(pipeline::ConnectorStatus& status) const;
  // Waits for the comparisons, after the last tick().
  void join();

 private:
  struct Sink {
    config::ConnectorConfig config;
    std::shared_ptr<VerifyLedger> ledger;
  };
  struct Run {
    std::shared_ptr<VerifyLedger> ledger{};
    TimestampUs since{0};  // of the sink's state
    Clock::Monotonic refresh_at{};
    std::map<std::string, std::shared_ptr<VerifySchedule>> schedules{};  // by source
  };

  [[nodiscard]] std::shared_ptr<const Sink> find(const std::string& key) const;
  [[nodiscard]] Result<http::Response> record(const http::Request& request) const;
  [[nodiscard]] bool has_first_partition(const pipeline::ConnectorStatus& status) const;
  void refresh(const SinkWatch::Surroundings& around, const SinkWatch& watch, const pipeline::ConnectorStatus& status, Run& run);

  const pipeline::Supervisor& supervisor_;
  const store::Store& store_;
  const std::stop_token shutdown_;
  http::Router router_;
  std::map<std::string, Run> runs_;  // only tick() and join() use it
  mutable std::mutex mutex_;         // guards the next two
  std::map<std::string, std::shared_ptr<const Sink>> sinks_;
  std::map<std::string, std::vector<plugin::Condition>> conditions_;
};

}  // namespace sluice::app
