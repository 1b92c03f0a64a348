// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>

#include "core/base/lifetime.hpp"
#include "core/log/entry_log.hpp"
#include "core/node/group/state_machine.hpp"

namespace sluice::node {

inline constexpr std::uint64_t kCheckpointIntervalBytes = 64ULL << 20;
inline constexpr std::chrono::seconds kCheckpointRetryMin{10};  // doubles with each consecutive failure
inline constexpr std::chrono::seconds kCheckpointRetryMax{640};

// Decides when a group's state is checkpointed, and writes one checkpoint at a time. A checkpoint is due on request and after
// kCheckpointIntervalBytes of log. A failed write leaves the previous checkpoint in place and is retried with back-off.
class Checkpointer {
 public:
  // `retry` runs when the back-off after a failure has passed.
  Checkpointer(log::EntryLog& log, StateMachine& machine, std::function<void()> retry)
      : log_(log), machine_(machine), retry_(std::move(retry)) {}

  void request() { requested_ = true; }
  [[nodiscard]] bool is_writing() const { return writing_; }
  // True if the state at `applied` is newer than the last checkpoint and may be written now.
  [[nodiscard]] bool can_write(Op applied) const { return applied > log_.checkpoint_op() && is_durable(applied); }
  // True if a checkpoint is due and can start as soon as the local log has caught up with `applied`.
  [[nodiscard]] bool is_pending(Op applied) const;
  // Consumes a due checkpoint. Returns true if the caller must write() it now.
  [[nodiscard]] bool take_due(Op applied);
  // The state machine is notified before `done`, except of a failure that has fenced the log.
  void write(Op applied, log::Completion<void> done);
  // Ignores the result of a write in progress. Called before the log is destroyed.
  void abandon() { write_.cancel(); }

 private:
  [[nodiscard]] bool is_durable(Op applied) const;
  [[nodiscard]] bool is_due() const { return requested_ || log_.bytes_since_checkpoint() >= due_at_bytes_; }
  void on_written(const Result<void>& outcome);

  log::EntryLog& log_;
  StateMachine& machine_;
  std::function<void()> retry_;
  bool requested_ = false;
  bool writing_ = false;
  std::uint64_t due_at_bytes_ = kCheckpointIntervalBytes;
  std::chrono::seconds retry_delay_ = kCheckpointRetryMin;
  Lifetime write_;
  Lifetime retry_timer_;
};

}  // namespace sluice::node
