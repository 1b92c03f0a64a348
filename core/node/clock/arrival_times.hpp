// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "core/base/clock.hpp"
#include "core/base/ids.hpp"

namespace sluice::node {

// Measures the age of a partition's records with the monotonic clock, for use while their timestamps lie in the future. An age is never
// too high. It is too low by at most a sixteenth or a second, or by the time that the record existed before it was first noted.
// Memory grows with the logarithm of the time covered.
class ArrivalTimes {
 public:
  struct Mark {
    Offset next;  // the offsets from the previous mark up to here arrived between `since` and `until`
    Clock::Monotonic since;
    Clock::Monotonic until;
  };

  // All offsets below `next` have arrived.
  void note(Offset next, Clock::Monotonic now);
  void forget_below(Offset floor);
  // The minimum age of all records below `next`. Empty if some of them were not noted.
  [[nodiscard]] std::optional<std::chrono::microseconds> age_below(Offset next, Clock::Monotonic now) const;
  [[nodiscard]] const std::vector<Mark>& marks() const { return marks_; }

 private:
  void merge_old(Clock::Monotonic now);

  std::vector<Mark> marks_;
};

}  // namespace sluice::node
