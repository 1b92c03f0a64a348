// SPDX-License-Identifier: Apache-2.0
// Loki stores the valid entries of a push that it rejects, so a search for the invalid one would store them again. Its limits differ by
// tenant, and the push API does not list them. The sink therefore sends an entry alone unless Loki has accepted a similar one.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

namespace sluice::loki_sink {

inline constexpr std::int64_t kMinuteNs = 60'000'000'000;
inline constexpr std::int64_t kHalfWindowNs = 30 * kMinuteNs;  // half of Loki's default window for late entries

// The properties of an entry that Loki limits.
struct Measures {
  std::int64_t line_bytes = 0;
  std::int64_t labels = 0;
  std::int64_t label_bytes = 0;  // of the longest name or value
  std::int64_t age_ns = 0;
  std::int64_t ahead_ns = 0;   // of the clock
  std::int64_t behind_ns = 0;  // the newest entry of its stream
};

class KnownLimits {
 public:
  [[nodiscard]] bool allow(const Measures& entry) const {
    return std::ranges::all_of(limits_, [&](const Limit& limit) { return entry.*limit.measure <= limit.allowed; });
  }

  // Both take an entry that was sent alone.
  void note_accepted(const Measures& entry) {
    for (Limit& limit : limits_) {
      const std::int64_t value = entry.*limit.measure;
      if (value >= limit.rejected) limit.rejected = INT64_MAX;  // another measure was at fault
      limit.allowed = std::max(limit.allowed, std::min(value + limit.margin, limit.rejected - limit.margin));
    }
  }
  void note_rejected(const Measures& entry) {
    if (allow(entry)) *this = {};  // Loki's limits may have been lowered
    for (Limit& limit : limits_) {
      if (const std::int64_t value = entry.*limit.measure; value > limit.allowed) limit.rejected = std::min(limit.rejected, value);
    }
  }

 private:
  struct Limit {
    std::int64_t Measures::* measure;
    std::int64_t allowed;
    std::int64_t margin = 0;  // the clock moves between two pushes, so a time never measures exactly the same again
    std::int64_t rejected = INT64_MAX;
  };

  // These start well below Loki's defaults of 256 KiB, 15 labels, 1,024 bytes, a week, ten minutes and an hour.
  std::array<Limit, 6> limits_{{{&Measures::line_bytes, 4096},
                                {&Measures::labels, 8},
                                {&Measures::label_bytes, 256},
                                {&Measures::age_ns, kHalfWindowNs, kMinuteNs},
                                {&Measures::ahead_ns, kMinuteNs, kMinuteNs / 10},
                                {&Measures::behind_ns, kHalfWindowNs, kMinuteNs}}};
};

}  // namespace sluice::loki_sink
