// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/flush_timer.hpp"

#include <algorithm>
#include <utility>

namespace sluice::pipeline {

void FlushTimer::accepted(Instant now) {
  ++writes_;
  if (!quiet_since_) quiet_since_ = now;
}

void FlushTimer::progressed(Instant now, bool in_flight) {
  if (!in_flight) return flushed(now);
  quiet_since_ = now;
  if (!in_flight_since_) in_flight_since_ = now;
}

void FlushTimer::flushed(Instant started) {
  is_requested_ = false;
  quiet_since_.reset();
  in_flight_since_.reset();
  idle_pacer_.count(started, std::exchange(writes_, 0));
}

std::optional<Instant> FlushTimer::due_at() const {
  if (!quiet_since_) return std::nullopt;
  if (holds_when_idle()) return is_requested_ ? *quiet_since_ : *quiet_since_ + interval_;
  return std::min(*quiet_since_ + kInterval, in_flight_since_.value_or(*quiet_since_) + kBusyInterval);
}

}  // namespace sluice::pipeline
