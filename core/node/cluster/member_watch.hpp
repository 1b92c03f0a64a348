// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/node/clock/node_clock.hpp"
#include "core/node/cluster/status.hpp"

namespace sluice::node {

inline constexpr std::chrono::seconds kReadingAgeMax{1};
// A clock counts as wrong after this long. Heartbeats that were delayed look like a slow clock for a moment.
inline constexpr std::chrono::seconds kWrongClockDelay{2};

// What is wrong with the member's clock or disk, and what to do.
[[nodiscard]] Error wrong_clock_error(std::string_view member, std::chrono::microseconds offset);
[[nodiscard]] Error full_disk_error(std::string_view member, std::optional<std::uint64_t> free_bytes);

// Tracks the clocks and disks that the members report in their heartbeats, and derives the cluster's time: the median of the clocks.
// Thread-safe.
class MemberWatch {
 public:
  struct Reading {
    TimestampUs wall{};
    bool has_space = true;
    std::optional<std::uint64_t> free_bytes{};
  };
  struct Review {
    std::optional<ClockBase> cluster_time{};  // empty while less than a majority reports
    std::vector<Error> warnings{};            // each problem once, when it begins
  };

  explicit MemberWatch(const std::vector<std::string>& names);

  // Also for this node's own heartbeat.
  void hear(std::size_t member, const Reading& reading, Clock::Monotonic now);
  [[nodiscard]] Review review(Clock::Monotonic now);
  // As of the last review().
  [[nodiscard]] MemberReadings readings(std::size_t member) const;

 private:
  struct Member {
    std::string name;
    Reading last{};
    std::optional<Clock::Monotonic> heard_at{};
    std::optional<Clock::Monotonic> off_since{};
    bool was_full = false;
    MemberReadings shown{};

    [[nodiscard]] bool is_current(Clock::Monotonic now) const { return heard_at && now - *heard_at <= kReadingAgeMax; }
    [[nodiscard]] ClockBase base() const { return clock_base(last.wall, *heard_at); }
  };

  [[nodiscard]] std::optional<ClockBase> median(Clock::Monotonic now) const;

  mutable std::mutex mutex_;
  std::vector<Member> members_;
  std::optional<ClockBase> agreed_;
};

}  // namespace sluice::node
