// SPDX-License-Identifier: Apache-2.0
// What sequential readers of a log are about to ask for, read and verified before they do.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "core/base/clock.hpp"
#include "core/base/ids.hpp"
#include "core/entry/entry.hpp"
#include "core/log/byte_budget.hpp"
#include "core/log/format/index.hpp"
#include "core/log/format/log_head.hpp"

namespace sluice::log {

inline constexpr std::uint64_t kAheadPieceBytes = 1u << 20;  // read at once; more only if one stride of the index is larger
inline constexpr std::size_t kAheadPieces = 2;               // of one reader
inline constexpr std::size_t kAheadReaders = 4;              // of one log
inline constexpr std::uint64_t kAheadNodeBytes = 64u << 20;  // of all logs of a node
inline constexpr std::chrono::milliseconds kAheadIdle{100};  // who comes back later than this has no use for it

// How much the logs that share it may have read ahead. [any thread]
class ReadAheadBudget : public ByteBudget {
 public:
  explicit ReadAheadBudget(std::uint64_t bytes = kAheadNodeBytes) : ByteBudget(bytes) {}
};

// The entries between two places of the index: on their way, then there. Used only on the log's thread.
class AheadPiece {
 public:
  // `bytes` are taken from the budget already.
  AheadPiece(std::shared_ptr<ReadAheadBudget> budget, std::uint64_t bytes) : budget_(std::move(budget)), bytes_(bytes) {}
  ~AheadPiece() { budget_->give_back(bytes_); }
  AheadPiece(const AheadPiece&) = delete;
  AheadPiece& operator=(const AheadPiece&) = delete;

  // Whether the next entry holds the offset. What does not begin where the reader is would leave something out.
  [[nodiscard]] bool holds(Offset offset) const;
  // The next entries, at least one, up to the op.
  [[nodiscard]] std::vector<entry::SharedEntry> take(Op up_to, std::uint64_t bytes_max, bool forwards_kafka_batches);
  [[nodiscard]] bool is_used_up() const { return taken_ == entries.size(); }

  std::vector<entry::SharedEntry> entries;
  LogPoint end;                                // after the last of them
  bool ended_early = false;                    // at damage
  bool ready = false;                          // the job is done
  std::move_only_function<void()> when_ready;  // a poll that waits for it

 private:
  std::shared_ptr<ReadAheadBudget> budget_;
  std::uint64_t bytes_;
  std::size_t taken_ = 0;
};

// Who reads a log in sequence, and what is ahead of him. State machine without I/O, one owner.
class ReadAhead {
 public:
  struct Reader {
    std::optional<Offset> next;                     // where his last answer ended; none: nobody
    std::optional<Clock::Monotonic> idle_since{0};  // none: he waits for an answer
    std::deque<std::shared_ptr<AheadPiece>> pieces;
    Op segment;                         // that they are in
    std::optional<IndexEntry> reached;  // behind the last of them

    [[nodiscard]] bool is_idle(Clock::Monotonic now) const { return idle_since && now - *idle_since > kAheadIdle; }
    void drop_pieces();
  };

  // Whoever was answered up to there not long ago.
  [[nodiscard]] Reader* find(Offset from, Clock::Monotonic now);
  // Somebody was answered up to there. He is remembered unless all places are taken by others who go on.
  void answered(Offset next, Clock::Monotonic now);
  // Gives up what nobody has come for. True: something is left.
  bool give_up_idle(Clock::Monotonic now);
  void clear() { readers_ = {}; }

 private:
  std::array<Reader, kAheadReaders> readers_;
};

}  // namespace sluice::log
