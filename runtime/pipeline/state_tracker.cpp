// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/state_tracker.hpp"

#include <algorithm>

namespace sluice::pipeline {

StateTracker::StateTracker(std::chrono::milliseconds stall_after, Clock::Monotonic now)
    : stall_after_(stall_after), phase_since_(now), progress_at_(now), shown_since_(now), interrupted_since_(now) {}

void StateTracker::enter(Phase phase, Clock::Monotonic now) {
  if (phase == phase_) return;
  phase_ = phase;
  phase_since_ = now;
  if (phase == Phase::kRunning || phase == Phase::kError || phase == Phase::kStopped) retry_at_.reset();
}

void StateTracker::set_lagging(bool lagging, Clock::Monotonic now) {
  if (!lagging) {
    lag_since_.reset();
  } else if (!lag_since_) {
    lag_since_ = now;
  }
}

State StateTracker::derive(Clock::Monotonic now, Clock::Monotonic& since) const {
  since = phase_since_;
  switch (phase_) {
    case Phase::kStarting:
      return State::kStarting;
    case Phase::kConnecting:
      return retry_at_ ? State::kRetrying : State::kConnecting;
    case Phase::kPaused:
      return State::kPaused;
    case Phase::kStopping:
      return State::kStopping;
    case Phase::kStopped:
      return State::kStopped;
    case Phase::kError:
      return State::kError;
    case Phase::kRunning:
      break;
  }
  // The clock of a stall starts with the work: a record that arrives after an idle hour has not waited an hour.
  std::optional<Clock::Monotonic> work_since = lag_since_;
  if (call_since_) work_since = work_since ? std::min(*work_since, *call_since_) : *call_since_;
  const bool attempt_waits = retry_at_ && !call_since_;
  if (work_since && !attempt_waits) {
    const Clock::Monotonic quiet_since =
        std::max(alive_at_, retry_at_ ? *call_since_ : std::max({*work_since, progress_at_, phase_since_}));
    if (now - quiet_since >= stall_after_) {
      since = quiet_since + stall_after_;
      return State::kStalled;
    }
  }
  if (retry_at_) return State::kRetrying;
  return blocked_ ? State::kStalled : State::kRunning;
}

// Call it before shown_ changes. A short run without progress does not end an interruption, so that a restart loop counts as one.
bool StateTracker::note_interruption(State state, Clock::Monotonic now) {
  constexpr std::chrono::seconds kSteadyRun{5};
  const bool ran_steadily = shown_ == State::kRunning && (now - shown_since_ >= kSteadyRun || progress_at_ >= shown_since_);
  if (ran_steadily || shown_ == State::kPaused || shown_ == State::kStopped) {
    interrupted_since_.reset();
    rate_limit_wait_ = {};
  }
  if (state == State::kRunning || state == State::kPaused || state == State::kStopped) return false;
  interrupted_since_ = interrupted_since_.value_or(now);
  return now - *interrupted_since_ >= stall_after_;
}

StateTracker::View StateTracker::view(Clock::Monotonic now, Clock::Monotonic rate_limit_wait) {
  Clock::Monotonic since{0};
  const State state = derive(now, since);
  bool is_overdue = note_interruption(state, now);
  rate_limit_wait_ = std::max(rate_limit_wait_, rate_limit_wait);
  if (is_overdue && rate_limit_wait_.count() > 0) {
    is_overdue = now - std::max(interrupted_since_.value_or(now), progress_at_) >= stall_after_ + rate_limit_wait_;
  }
  if (state != shown_) {
    shown_ = state;
    shown_since_ = phase_ == Phase::kRunning && since == phase_since_ ? now : since;
  }
  return {state, shown_since_, retry_at_, is_overdue};
}

}  // namespace sluice::pipeline
