// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>

#include "runtime/pipeline/retry_schedule.hpp"

namespace sluice::pipeline {

// Spaces out an operation that syncs, but only while waiting pays. Operations run at once until kBurst of them fall into one interval.
// They are then an interval apart, for as long as each wait gathers at least kBurst items. No I/O.
class Pacer {
 public:
  static constexpr std::uint64_t kBurst = 5;

  Pacer() = default;
  explicit Pacer(std::chrono::milliseconds interval) : interval_(interval) {}

  // Counts an operation that handled `items`.
  void count(Instant now, std::uint64_t items) {
    const bool has_waited = paced_ && now < next_at_ + interval_;
    if (now >= burst_until_) {
      burst_until_ = now + interval_;
      burst_ = 0;
    }
    paced_ = (has_waited ? items : ++burst_) >= kBurst;
    next_at_ = paced_ ? now + interval_ : Instant{0};
  }
  [[nodiscard]] Instant next_at() const { return next_at_; }

 private:
  std::chrono::milliseconds interval_{0};
  Instant burst_until_{0};
  std::uint64_t burst_ = 0;
  bool paced_ = false;
  Instant next_at_{0};
};

// The next multiple of `period`. Quiet workers that wake together find the processor's caches warm, and so take far less CPU time.
[[nodiscard]] constexpr Instant next_shared_wake(Instant now, Instant period) {
  return now - (now % period) + period;
}

}  // namespace sluice::pipeline
