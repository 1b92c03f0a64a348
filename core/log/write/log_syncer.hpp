// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>

#include "core/log/log_io.hpp"
#include "core/log/log_status.hpp"
#include "core/log/segment_list.hpp"
#include "core/log/write/frontier_writer.hpp"
#include "core/log/write/waiter_queue.hpp"
#include "core/log/write/write_scheduler.hpp"

namespace sluice::log {

// Tracks how much of the active segment is durable, and runs the syncs that are not part of a flush.
// Every sync is preceded by a frontier slot, which records what was durable before it and reserves the offsets that may be acknowledged
// after it. A file has at most one sync at a time, because the kernel reports a failed write-back to only one caller.
class LogSyncer {
 public:
  // `sync_for_others` is called when another log of the shard needs this one's part of the unsynced budget.
  LogSyncer(LogIo& io, const LogStatus& status, const SegmentList& segments, WriteScheduler& scheduler, const RecoveredLog& recovered,
            std::function<bool()> sync_for_others);

  [[nodiscard]] bool is_syncing() const { return syncing_; }
  // True if a sync could not start because the disk was full.
  [[nodiscard]] bool needs_retry() const { return needs_retry_; }
  [[nodiscard]] const LogPoint& synced() const { return synced_; }
  [[nodiscard]] bool has_unsynced() const { return segments_.written_op() > synced_.head.op; }
  [[nodiscard]] FrontierWriter& frontier() { return frontier_; }
  [[nodiscard]] UnsyncedBudget::Share& budget() { return budget_; }

  // Calls `done` once the log is durable up to `op`.
  void sync_to(Op op, Completion<void> done);
  [[nodiscard]] bool has_waiters() const { return !waiters_.empty(); }
  // Releases one waiter or starts the sync that it needs. Returns false if neither is possible.
  bool serve_waiters();
  // The entries after `op` are gone, so a sync has only the remaining ones to cover.
  void lower_waiters_to(Op op) { waiters_.lower_to(op); }
  void fail_waiters(const Error& error) { waiters_.fail_all(error); }

  // Syncs everything written. No other sync may be running.
  void start_sync() { start_sync(frontier_.limit_for(segments_.active().end)); }
  // Whether entries up to `end` may be written and acknowledged without a sync. If not, it starts the sync that will allow it.
  [[nodiscard]] bool admit_unsynced(const LogHead& end, std::uint64_t bytes);
  // Extends the reservation and starts write-back early, so that later appends and syncs do not have to wait.
  void work_ahead();
  // Another component's job has synced the active segment, which ends at `end`.
  void on_synced(const LogPoint& end);
  void on_synced(const LogPoint& end, const FrontierWriter::Slot& slot);
  void cancel_retry() { needs_retry_ = false; }

 private:
  void start_sync(const Limit& limit);

  LogIo& io_;
  const LogStatus& status_;
  const SegmentList& segments_;
  WriteScheduler& scheduler_;
  FrontierWriter frontier_;
  UnsyncedBudget::Share budget_;
  WaiterQueue waiters_;
  LogPoint synced_;
  std::uint64_t writeback_at_;  // the bytes before it are synced or being written back
  bool syncing_ = false;
  bool needs_retry_ = false;
};

}  // namespace sluice::log
