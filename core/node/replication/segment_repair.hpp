// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/clock.hpp"
#include "core/log/entry_log.hpp"
#include "core/node/group/call_tracker.hpp"
#include "core/node/group/group_driver.hpp"
#include "core/node/group/proposal_queue.hpp"
#include "core/node/group/state_machine.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::node {

inline constexpr std::uint64_t kMendedBytesMax = 64U << 20;  // of the copies for one corrupt range, unless a single entry is larger
inline constexpr std::uint64_t kCopiesAskedMax = 32;         // entries per request
inline constexpr unsigned kUnansweredMax = 20;               // requests before the segment is postponed
inline constexpr unsigned kMisfitsMax = 10;                  // consecutive responses with the wrong entries
inline constexpr vsr::Instant kMendPauseMin = std::chrono::seconds{1};  // back-off of a postponed segment; doubles each time
inline constexpr vsr::Instant kMendPauseMax = std::chrono::minutes{1};

// Repairs corrupt sealed segments in place with copies from peers, one corrupt range at a time. It scans a segment up to the corruption,
// requests the entries from each peer in turn, writes them, and resumes the scan.
class SegmentRepair {
 public:
  using SendRequest = std::function<void(vsr::ReplicaIndex, const vsr::RequestEntries&)>;

  SegmentRepair(log::EntryLog& log, StateMachine& machine, const GroupDriver& driver, const ProposalQueue& proposals, CallTracker& calls,
                const Clock& clock, const vsr::ReplicaConfig& config, SendRequest send)
      : log_(log),
        machine_(machine),
        driver_(driver),
        proposals_(proposals),
        calls_(calls),
        clock_(clock),
        config_(config),
        send_(std::move(send)) {}

  // Schedules the segment that starts with this op.
  void add(Op segment) { backlog_.try_emplace(segment); }
  // Takes the next step, if one is due. Called on every tick.
  void advance();
  // A peer has sent a verified entry. It is ignored unless it is the next one needed.
  void on_copy(const entry::SharedEntry& copy);
  [[nodiscard]] bool is_idle() const { return backlog_.empty(); }

 private:
  struct Scheduled {
    std::optional<log::ScrubPlace> corrupt_at{};  // known from an earlier attempt, which saves the scan
    vsr::Instant backoff{};
    vsr::Instant retry_at{};
  };
  struct Attempt {
    log::ScrubPlace at{};  // the segment is intact before it
    Op last_op{};          // of the segment
    bool at_corruption = false;
    std::vector<entry::SharedEntry> copies{};
    std::uint64_t copy_bytes = 0;
    std::size_t copies_tried = 0;  // this many did not span the corrupt range
    Op requested_to{};
    vsr::ReplicaIndex peer{};
    vsr::Instant request_at{};
    unsigned unanswered = 0;
    unsigned mismatches = 0;
    std::optional<std::uint64_t> repaired_at{};  // corruption at the same position again means that the device loses writes

    [[nodiscard]] Op next_needed() const { return at.before.op.next() + copies.size(); }
  };

  void choose_segment();
  void scan();
  void on_scanned(const Result<log::ScrubStep>& step);
  void request_copies();
  void write_copies();
  void on_written(const Result<bool>& complete);
  void finish();
  void postpone();
  void give_up(const Error& error);
  void warn(Error error);

  log::EntryLog& log_;
  StateMachine& machine_;
  const GroupDriver& driver_;
  const ProposalQueue& proposals_;
  CallTracker& calls_;
  const Clock& clock_;
  vsr::ReplicaConfig config_;
  SendRequest send_;
  std::map<Op, Scheduled> backlog_;  // by first op; includes the segment of the current attempt
  std::optional<Attempt> attempt_;
  bool busy_ = false;  // a scan or write is in progress
};

}  // namespace sluice::node
