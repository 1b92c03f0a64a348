// SPDX-License-Identifier: Apache-2.0
// Optional spin-waiting. Waking a sleeping processor can take as long as the awaited work, above all in a virtual machine, so a thread
// whose last wait was short may spin briefly before it sleeps. It skips spinning after a long wait or under CPU contention.
// Spinning costs up to a core under light load, so it is off unless the environment has SLUICE_SPIN_WAIT=1.
#pragma once

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <thread>

#include "core/base/clock.hpp"

namespace sluice {

enum class Sight : std::uint8_t {
  kArrived,
  kNothing,
  kCrowd,  // others need the processors: who gives way gets his turn late
};

[[nodiscard]] inline bool spin_wait_requested() {
  const char* const value = std::getenv("SLUICE_SPIN_WAIT");
  return value != nullptr && std::string_view(value) == "1";
}

// Whether it pays to look out, from the waits before. Not thread-safe.
class Waits {
 public:
  static constexpr std::chrono::microseconds kShort{500};
  static constexpr std::chrono::milliseconds kCrowdPause{100};

  explicit Waits(const Clock& clock = system_clock(), bool enabled = spin_wait_requested()) : clock_(clock), enabled_(enabled) {}

  void begin() {
    if (enabled_) began_ = clock_.monotonic();
  }
  void end() { are_short_ = enabled_ && clock_.monotonic() - began_ < kShort; }
  // Of the wait that has begun.
  [[nodiscard]] bool pay() const { return are_short_ && began_ >= crowded_until_; }
  void note(Sight sight) {
    if (sight == Sight::kCrowd) crowded_until_ = clock_.monotonic() + kCrowdPause;
  }

 private:
  const Clock& clock_;
  bool enabled_;
  Clock::Monotonic began_{};
  Clock::Monotonic crowded_until_{};
  bool are_short_ = false;
};

inline constexpr std::chrono::microseconds kTurnMax{100};  // until the next one, if nobody else needs the processor

// Looks whether `arrived()`, until a wait is no longer short.
template <typename Arrived>
Sight look_out(Arrived arrived, const Clock& clock = system_clock()) {
  Clock::Monotonic now = clock.monotonic();
  const Clock::Monotonic end = now + Waits::kShort;
  while (now < end) {
    if (arrived()) return Sight::kArrived;
    const Clock::Monotonic before = now;
    std::this_thread::yield();
    now = clock.monotonic();
    if (now - before > kTurnMax) return arrived() ? Sight::kArrived : Sight::kCrowd;
  }
  return Sight::kNothing;
}

}  // namespace sluice
