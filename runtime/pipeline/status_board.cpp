// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/status_board.hpp"

#include <algorithm>

#include "runtime/pipeline/failure.hpp"

namespace sluice::pipeline {
namespace {

bool is_rate_limit(const Problem& problem) {
  return problem.http_status == 429 || problem.code == "http.rate_limited";
}

}  // namespace

TimestampUs wall_at(const Clock& clock, Clock::Monotonic at) {
  return clock.wall() + std::chrono::duration_cast<std::chrono::microseconds>(at - clock.monotonic()).count();
}

StatusBoard::StatusBoard(const config::ConnectorConfig& config, const Clock& clock)
    : clock_(clock), tracker_(config.stall_after, clock.monotonic()) {
  status_.key = config.key;
  status_.type = config.type;
  status_.plugin = config.plugin;
  status_.enabled = config.enabled;
}

ConnectorStatus StatusBoard::snapshot() const {
  const std::lock_guard lock(mutex_);
  ConnectorStatus out = status_;
  std::chrono::microseconds rate_limit_wait{0};
  if (const auto retry_at = tracker_.retry_at(); retry_at && status_.last_error && is_rate_limit(*status_.last_error)) {
    rate_limit_wait = std::chrono::microseconds(wall_at(clock_, *retry_at) - status_.last_error->at);
  }
  const StateTracker::View view = tracker_.view(clock_.monotonic(), rate_limit_wait);
  out.state = view.state;
  if (!since_ || since_->first != view.since) since_.emplace(view.since, wall_at(clock_, view.since));
  out.since = since_->second;
  out.recovery_is_overdue = view.recovery_is_overdue;
  if (view.retry_at && view.state != State::kPaused) out.next_retry_at = wall_at(clock_, *view.retry_at);
  const TimestampUs now = clock_.wall();
  for (PartitionStatus& partition : out.partitions) {
    partition.lag_seconds = partition.oldest_at ? std::max(0.0, static_cast<double>(now - *partition.oldest_at) / 1e6) : 0.0;
  }
  if (plugin_status_) plugin_status_(out);
  return out;
}

void StatusBoard::enter(StateTracker::Phase phase) {
  update([&](ConnectorStatus&, StateTracker& tracker, Clock::Monotonic now) { tracker.enter(phase, now); });
}

void StatusBoard::report(const plugin::Outcome& outcome) {
  update([&](ConnectorStatus& status, StateTracker&, Clock::Monotonic) { status.last_error = to_problem(outcome, clock_.wall()); });
}

void StatusBoard::retrying(const plugin::Outcome& outcome, Clock::Monotonic wait) {
  update([&](ConnectorStatus& status, StateTracker& tracker, Clock::Monotonic now) {
    ++status.retries;
    status.last_error = to_problem(outcome, clock_.wall());
    const bool connecting = tracker.phase() == StateTracker::Phase::kConnecting;
    if (connecting) ++status.connect_attempts;
    if (connecting || tracker.phase() == StateTracker::Phase::kRunning) tracker.set_retry(now + wait);
  });
}

void StatusBoard::progressed(bool delivered) {
  update([&](ConnectorStatus& status, StateTracker& tracker, Clock::Monotonic now) {
    if (delivered) status.last_success_at = clock_.wall();
    tracker.progressed(now);
  });
}

void StatusBoard::set_plugin_status(PluginStatus fill) {
  const std::lock_guard lock(mutex_);
  if (plugin_status_) plugin_status_(status_);
  status_.conditions.clear();
  status_.tables.clear();
  plugin_status_ = std::move(fill);
}

}  // namespace sluice::pipeline
