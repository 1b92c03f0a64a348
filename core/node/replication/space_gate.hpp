// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "core/base/clock.hpp"
#include "core/entry/entry.hpp"
#include "core/node/disk/disk_room.hpp"

namespace sluice::node {

inline constexpr std::uint64_t kSmallOperationBytes = 4096;
inline constexpr std::chrono::seconds kSpaceGatePatience{1};
inline constexpr std::chrono::seconds kTrimProbeInterval{1};

// Decides whether a replica stores the next entry from a peer, so that replication does not fill the disk. A rejected entry is treated as
// a lost message, which the protocol tolerates. See docs/internals/replication.md, "A full disk".
class SpaceGate {
 public:
  // A null `room` admits everything.
  explicit SpaceGate(const DiskRoom* room) : room_(room) {}

  // `header` follows the replica's newest entry. `commit` is the highest commit that the replica knows of.
  [[nodiscard]] bool admits(const entry::EntryHeader& header, Op commit, Clock::Monotonic now);
  // True if the entry after `held` is committed and still does not fit, so that requesting it is useless.
  [[nodiscard]] bool is_closed(Op held) const;
  // Admits this entry whatever the free space.
  void exempt(Op op) { exempt_ = op; }
  // True at most once per kTrimProbeInterval.
  [[nodiscard]] bool take_probe(Clock::Monotonic now);

 private:
  struct Rejected {
    Op op;
    std::uint64_t bytes = 0;
    Clock::Monotonic since{};
    bool committed = false;
  };

  const DiskRoom* room_;
  std::optional<Rejected> rejected_;
  Op needed_to_;  // the group cannot commit without this replica, which therefore takes uncommitted entries up to here
  Op exempt_;
  Clock::Monotonic probe_at_{};
};

}  // namespace sluice::node
