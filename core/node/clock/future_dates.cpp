// SPDX-License-Identifier: Apache-2.0
#include "core/node/clock/future_dates.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/log/errc.hpp"
#include "core/node/clock/node_clock.hpp"

namespace sluice::node {

Error future_dates_error(std::string_view partition, std::chrono::microseconds ahead) {
  return {log::Errc::kClockBehind,
          fmt::format("{}: the clock is {} behind the newest entry, so new records are dated in the future. If the clock is wrong, "
                      "correct it. Otherwise wait that long, or let the sinks finish and then delete and recreate the topic",
                      partition, describe_offset(ahead))};
}

bool FutureDates::observe(TimestampUs newest, Offset next) {
  const bool was_ahead = ahead_.count() != 0;
  const TimestampUs now = clock_.wall();
  ahead_ = std::chrono::microseconds(newest > now + kClockTolerance.count() ? newest - now : 0);
  if (ahead_.count() == 0) return false;
  arrivals_.note(next, clock_.monotonic());
  return !was_ahead;
}

TimestampUs FutureDates::arrival(Offset next, TimestampUs dated, TimestampUs now) const {
  const auto age = arrivals_.age_below(next, clock_.monotonic());
  return age ? std::min(dated, now - age->count()) : dated;
}

TimestampUs FutureDates::segment_start(TimestampUs dated, TimestampUs now) const {
  if (dated <= now + kClockTolerance.count()) return dated;
  return now - std::chrono::duration_cast<std::chrono::microseconds>(clock_.monotonic() - segment_began_).count();
}

}  // namespace sluice::node
