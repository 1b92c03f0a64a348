// SPDX-License-Identifier: Apache-2.0
#include "core/node/clock/node_clock.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/node/errc.hpp"

namespace sluice::node {
namespace {

TimestampUs time_from_base(ClockBase base, Clock::Monotonic now) {
  return TimestampUs((base + std::chrono::duration_cast<ClockBase>(now)).count());
}

}  // namespace

ClockBase clock_base(TimestampUs wall, Clock::Monotonic now) {
  // A peer can send any value. The bound keeps sums and differences of bases from overflowing.
  constexpr std::int64_t kWallMax = std::int64_t{1} << 61;
  return ClockBase(std::clamp<std::int64_t>(wall.value(), 0, kWallMax)) - std::chrono::duration_cast<ClockBase>(now);
}

std::string describe_offset(std::chrono::microseconds offset) {
  const double seconds = std::chrono::duration<double>(std::chrono::abs(offset)).count();
  if (seconds < 120) return fmt::format("{:.0f} s", seconds);
  if (seconds < 2 * 3600) return fmt::format("{:.0f} min", seconds / 60);
  if (seconds < 2 * 86400) return fmt::format("{:.0f} h", seconds / 3600);
  return fmt::format("{:.0f} days", seconds / 86400);
}

NodeClock::NodeClock(const Clock& system)
    : system_(system), polled_base_(clock_base(system.wall(), system.monotonic())), trusted_base_(polled_base_) {}

TimestampUs NodeClock::wall() const {
  const TimestampUs own = system_.wall();
  const std::int64_t cluster = cluster_base_.load(std::memory_order_relaxed);
  if (cluster == kNoCluster) return own;
  const TimestampUs agreed = time_from_base(ClockBase(cluster), monotonic());
  return std::chrono::abs(ClockBase(own - agreed)) > kClockTolerance ? agreed : own;
}

TimestampUs NodeClock::retention_time() const {
  const std::lock_guard lock(mutex_);
  const TimestampUs time = wall();
  const Monotonic now = monotonic();
  const ClockBase base = clock_base(time, now);
  if (base - trusted_base_ > kClockTolerance) {
    if (!ahead_since_) ahead_since_ = now;
    if (now - *ahead_since_ < kClockJumpProbation) return time_from_base(trusted_base_, now);
  }
  ahead_since_.reset();
  trusted_base_ = base;
  return time;
}

std::optional<Error> NodeClock::poll() {
  (void)retention_time();  // follows gradual drift, and starts the probation of a jump
  const Monotonic before = monotonic();
  const TimestampUs time = system_.wall();
  // A process that was paused between the readings would see a jump.
  if (monotonic() - before > std::chrono::seconds(1)) return std::nullopt;
  const ClockBase base = clock_base(time, before);
  const ClockBase jump = base - std::exchange(polled_base_, base);
  if (std::chrono::abs(jump) <= kClockTolerance) return std::nullopt;
  const bool forward = jump.count() > 0;
  return Error(Errc::kWrongClock,
               fmt::format("the system clock jumped {} by {}. If the new time is wrong, correct it now{}", forward ? "forward" : "back",
                           describe_offset(jump), forward ? "; retention by age ignores the jump for one hour" : ""));
}

}  // namespace sluice::node
