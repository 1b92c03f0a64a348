// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <limits>
#include <mutex>
#include <optional>
#include <string>

#include "core/base/clock.hpp"
#include "core/base/error.hpp"

namespace sluice::node {

inline constexpr std::chrono::microseconds kClockTolerance = std::chrono::seconds(10);
inline constexpr std::chrono::hours kClockJumpProbation{1};

// The difference between a wall clock and this process's monotonic clock. It is constant until the wall clock is set.
using ClockBase = std::chrono::microseconds;
[[nodiscard]] ClockBase clock_base(TimestampUs wall, Clock::Monotonic now);

// For messages: "45 s", "20 min", "5 h" or "30 days". Ignores the sign.
[[nodiscard]] std::string describe_offset(std::chrono::microseconds offset);

// The time for timestamps and retention. A log's timestamps never decrease and a deletion is final, so both need protection from a
// system clock that is wrong. Thread-safe.
class NodeClock final : public Clock {
 public:
  explicit NodeClock(const Clock& system);

  [[nodiscard]] Monotonic monotonic() const override { return system_.monotonic(); }
  // The system time, or the cluster's time if the two differ by more than kClockTolerance.
  [[nodiscard]] TimestampUs wall() const override;
  // Sets the cluster's time.
  void follow(ClockBase cluster) { cluster_base_.store(cluster.count(), std::memory_order_relaxed); }

  // Like wall(), but follows a forward jump only after kClockJumpProbation.
  [[nodiscard]] TimestampUs retention_time() const;
  // Returns a warning if the system clock has jumped since the last call. Call it regularly, from one thread at a time.
  [[nodiscard]] std::optional<Error> poll();

 private:
  static constexpr std::int64_t kNoCluster = std::numeric_limits<std::int64_t>::min();

  const Clock& system_;
  std::atomic<std::int64_t> cluster_base_{kNoCluster};
  ClockBase polled_base_;

  mutable std::mutex mutex_;
  mutable ClockBase trusted_base_;
  mutable std::optional<Monotonic> ahead_since_;
};

}  // namespace sluice::node
