// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/base/ids.hpp"
#include "core/entry/entry.hpp"
#include "core/log/repair/scrub.hpp"
#include "core/vsr/ids.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::node {

inline constexpr std::uint64_t kMendedBytesMax = 64U << 20;  // of the copies for one damage, unless a single entry has more
inline constexpr std::uint64_t kCopiesAskedMax = 32;         // entries of one question
inline constexpr unsigned kUnansweredMax = 20;               // questions; then it is the turn of another segment
inline constexpr unsigned kMisfitsMax = 10;                  // copies that were none of the entry that was there, one after the other
// Before a segment has its turn again for which nobody had anything: twice as long each time.
inline constexpr vsr::Instant kMendPauseMin = std::chrono::seconds{1};
inline constexpr vsr::Instant kMendPauseMax = std::chrono::minutes{1};

// A segment in which damage was met.
struct DamagedSegment {
  std::optional<log::ScrubPlace> at{};  // of damage that nobody had a copy for: it is not looked for again
  vsr::Instant pause{};                 // since then
  vsr::Instant again_at{};
};

// What the log of a replica that has others lacks in the middle, and what has come for it. One damage is mended at a time.
struct Mending {
  std::map<Op, DamagedSegment> segments{};  // by their first op
  std::optional<log::ScrubPlace> at{};      // in one of them: what lies before it there is sound
  Op last_op{};                             // of that segment
  bool wants = false;                       // at that place is damage
  bool busy = false;                        // the log looks or writes
  std::vector<entry::SharedEntry> copies{};
  std::uint64_t bytes = 0;  // of these
  std::size_t tried = 0;    // so many of them were not enough
  Op asked_to{};
  vsr::ReplicaIndex asked{};
  vsr::Instant ask_at{};
  unsigned unanswered = 0;
  unsigned misfits = 0;
  std::optional<std::uint64_t> mended_at{};  // the newest place in the segment: damage there again is a device that keeps nothing

  // The first entry that is not here.
  [[nodiscard]] Op next() const { return at->before.op.next() + copies.size(); }
};

}  // namespace sluice::node
