// SPDX-License-Identifier: Apache-2.0
#include "core/node/clock/arrival_times.hpp"

#include <algorithm>

namespace sluice::node {
namespace {

constexpr std::chrono::seconds kArrivalResolution{1};
constexpr int kArrivalErrorDivisor = 16;

}  // namespace

void ArrivalTimes::note(Offset next, Clock::Monotonic now) {
  if (!marks_.empty() && next <= marks_.back().next) return;
  if (!marks_.empty() && now - marks_.back().since < kArrivalResolution) {
    marks_.back().next = next;
    marks_.back().until = now;
    return;
  }
  merge_old(now);
  marks_.push_back({next, now, now});
}

void ArrivalTimes::merge_old(Clock::Monotonic now) {
  std::size_t kept = 0;
  for (const Mark mark : marks_) {
    if (kept != 0 && mark.until - marks_[kept - 1].since <= (now - mark.until) / kArrivalErrorDivisor) {
      marks_[kept - 1].next = mark.next;
      marks_[kept - 1].until = mark.until;
    } else {
      marks_[kept++] = mark;
    }
  }
  marks_.resize(kept);
}

void ArrivalTimes::forget_below(Offset floor) {
  std::erase_if(marks_, [floor](const Mark& mark) { return mark.next <= floor; });
}

std::optional<std::chrono::microseconds> ArrivalTimes::age_below(Offset next, Clock::Monotonic now) const {
  const auto mark = std::ranges::lower_bound(marks_, next, {}, &Mark::next);
  if (mark == marks_.end()) return std::nullopt;
  return std::chrono::duration_cast<std::chrono::microseconds>(now - mark->until);
}

}  // namespace sluice::node
