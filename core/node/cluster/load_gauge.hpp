// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <utility>

#include "core/base/clock.hpp"

namespace sluice::node {

inline constexpr std::uint32_t kSlowdownMax = 32;

// A factor for a timeout. It doubles with each raise(), up to `max`, and halves for each `half_life` without one.
class TimeoutFactor {
 public:
  TimeoutFactor(std::uint32_t max, Clock::Monotonic half_life) : max_(max), half_life_(half_life) {}

  [[nodiscard]] std::uint32_t at(Clock::Monotonic now) const {
    return std::max(peak_ >> std::min<std::int64_t>((now - raised_at_) / half_life_, 31), 1U);
  }
  void raise(Clock::Monotonic now) {
    peak_ = std::min(2 * at(now), max_);
    raised_at_ = now;
  }
  void reset() { peak_ = 1; }

 private:
  std::uint32_t max_;
  Clock::Monotonic half_life_;
  std::uint32_t peak_ = 1;
  Clock::Monotonic raised_at_{};
};

// Turns the time that work waits on this node into its slowdown: the factor by which replicas lengthen their intervals, so that a
// message is not repeated while its first copy is still queued. One sample only doubles it, so a single pause has little effect.
class LoadGauge {
 public:
  static constexpr std::chrono::milliseconds kToleratedDelay{40};

  [[nodiscard]] std::uint8_t sample(Clock::Monotonic delay, Clock::Monotonic now) {
    if (delay > kToleratedDelay * factor_.at(now)) factor_.raise(now);
    return static_cast<std::uint8_t>(factor_.at(now));
  }

 private:
  TimeoutFactor factor_{kSlowdownMax, std::chrono::seconds(2)};
};

// Measures how long a task waits in a shard's queue. Thread-safe.
class QueueProbe {
 public:
  // Returns whether the caller should post a task that calls finish(). Only one is outstanding.
  [[nodiscard]] bool begin(Clock::Monotonic now) {
    const std::lock_guard lock(mutex_);
    if (posted_at_) return false;
    posted_at_ = now;
    return true;
  }
  void finish(Clock::Monotonic now) {
    const std::lock_guard lock(mutex_);
    waited_ = now - std::exchange(posted_at_, std::nullopt).value_or(now);
  }
  // The wait of the newest task, which may still be queued.
  [[nodiscard]] Clock::Monotonic delay(Clock::Monotonic now) const {
    const std::lock_guard lock(mutex_);
    return posted_at_ ? now - *posted_at_ : waited_;
  }

 private:
  mutable std::mutex mutex_;
  std::optional<Clock::Monotonic> posted_at_;
  Clock::Monotonic waited_{};
};

}  // namespace sluice::node
