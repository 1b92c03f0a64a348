// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>

namespace sluice::cdc {

// Limits the rate at which a source reads snapshot rows. Times are monotonic. A rate of 0 means no limit.
class Throttle {
 public:
  explicit Throttle(std::int64_t rows_per_second) : rate_(rows_per_second) {}

  // A read has one second's rows at most, so that the rate is even.
  [[nodiscard]] std::int64_t limit(std::int64_t rows) const { return rate_ == 0 ? rows : std::min(rows, rate_); }
  [[nodiscard]] std::uint64_t next_read_ns() const { return next_read_ns_; }
  void count(std::int64_t rows, std::uint64_t now_ns) {
    constexpr std::int64_t kSecondNs = 1'000'000'000;
    if (rate_ != 0) next_read_ns_ = std::max(next_read_ns_, now_ns) + static_cast<std::uint64_t>(rows * kSecondNs / rate_);
  }

 private:
  std::int64_t rate_;
  std::uint64_t next_read_ns_ = 0;
};

}  // namespace sluice::cdc
