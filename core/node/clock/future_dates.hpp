// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

#include "core/base/clock.hpp"
#include "core/base/error.hpp"
#include "core/node/clock/arrival_times.hpp"

namespace sluice::node {

// log.clock_behind for a partition, with the ways out.
[[nodiscard]] Error future_dates_error(std::string_view partition, std::chrono::microseconds ahead);

// Watches a partition for timestamps that are ahead of the clock, and supplies true times while they are. Not thread-safe.
class FutureDates {
 public:
  explicit FutureDates(const Clock& clock) : clock_(clock), segment_began_(clock.monotonic()) {}

  // `newest` and `next` describe the end of the partition. Returns true when its timestamps have just become future dates.
  [[nodiscard]] bool observe(TimestampUs newest, Offset next);
  void on_roll() { segment_began_ = clock_.monotonic(); }
  void on_trim(Offset floor) { arrivals_.forget_below(floor); }

  // As of the last observe(); zero within kClockTolerance.
  [[nodiscard]] std::chrono::microseconds ahead() const { return ahead_; }
  // The latest time at which the record before `next`, whose timestamp is `dated`, can have arrived.
  [[nodiscard]] TimestampUs arrival(Offset next, TimestampUs dated, TimestampUs now) const;
  // The same for the first entry of the active segment.
  [[nodiscard]] TimestampUs segment_start(TimestampUs dated, TimestampUs now) const;
  [[nodiscard]] const ArrivalTimes& arrivals() const { return arrivals_; }
  [[nodiscard]] const Clock& clock() const { return clock_; }

 private:
  const Clock& clock_;
  ArrivalTimes arrivals_;
  Clock::Monotonic segment_began_;
  std::chrono::microseconds ahead_{0};
};

}  // namespace sluice::node
