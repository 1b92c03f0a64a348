// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "core/base/clock.hpp"
#include "runtime/pipeline/state_tracker.hpp"
#include "runtime/pipeline/status.hpp"
#include "runtime/plugin/outcome.hpp"

namespace sluice::pipeline {

// What a connector shows of itself. The worker writes once per batch, anybody reads; each holds the lock for a copy of a few fields. Owned
// by the connector's runner, outlives its workers.
class StatusBoard {
 public:
  StatusBoard(const config::ConnectorConfig& config, const Clock& clock);

  // [any thread]
  [[nodiscard]] ConnectorStatus snapshot() const;

  // `change(ConnectorStatus&, StateTracker&, now)` under the lock; it must be short. [any thread]
  template <typename Change>
  void update(Change&& change) {
    const std::lock_guard lock(mutex_);
    const Clock::Monotonic now = clock_.monotonic();
    change(status_, tracker_, now);
    (void)tracker_.view(now);  // a state dates from when it was entered, not from when it is first read
  }
  void enter(StateTracker::Phase phase);
  void report(const plugin::Outcome& outcome);
  // An attempt of the host or of the plugin failed, and the next follows after `wait`.
  void retrying(const plugin::Outcome& outcome, Clock::Monotonic wait);
  // Resets the stall timer. Only delivered records count as a success: dead letters, gaps and bare source states do not.
  void progressed(bool delivered);

  // Fills in the plugin's metrics and conditions while an instance lives. Set to empty afterwards, which keeps the last metrics.
  using PluginStatus = std::function<void(ConnectorStatus&)>;
  void set_plugin_status(PluginStatus fill);

 private:
  const Clock& clock_;
  mutable std::mutex mutex_;
  mutable StateTracker tracker_;
  // Converted once, so that callers can compare `since` to notice a restart.
  mutable std::optional<std::pair<Clock::Monotonic, TimestampUs>> since_;
  ConnectorStatus status_;
  PluginStatus plugin_status_;
};

// The wall clock's reading at a monotonic instant.
[[nodiscard]] TimestampUs wall_at(const Clock& clock, Clock::Monotonic at);

}  // namespace sluice::pipeline
