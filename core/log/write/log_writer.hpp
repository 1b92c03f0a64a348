// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>

#include "core/log/write/full_disk_retry.hpp"
#include "core/log/write/group_commit.hpp"
#include "core/log/write/log_syncer.hpp"
#include "core/log/write/log_truncator.hpp"
#include "core/log/write/segment_appender.hpp"
#include "core/log/write/segment_roller.hpp"
#include "core/log/write/waiter_queue.hpp"
#include "core/log/write/zero_filler.hpp"

namespace sluice::log {

// The write path of a log. It accepts requests, decides which component runs next, acknowledges appends, and closes or fences the log.
//
// A flush, a roll, a truncation, a trim of zeros and the clean-shutdown mark are exclusive: while one runs, no other job starts. Unsynced
// entries may be written during a plain sync. Sealing and zero-filling run beside flushes; rolls, truncations and closing wait for them.
class LogWriter final : private WriteScheduler, private LogTruncator::Listener {
 public:
  // `on_truncated` runs when a truncation takes effect in memory, before any caller is told.
  LogWriter(LogIo& io, LogStatus& status, SegmentList& segments, LogTail& tail, RecoveredLog& recovered,
            std::function<void()> on_truncated);

  // See the EntryLog methods of the same names.
  void append(Entries entries, Completion<void> on_durable);
  void sync(Completion<void> done);
  void commit(Op op);
  void truncate(Op op, U128 id, Completion<void> done);
  [[nodiscard]] std::optional<Error> storage_full();
  void stop_waiting();
  void close(Completion<void> done);
  // Fails all waiting callers with log.stopped.
  void abandon();

  [[nodiscard]] LogSyncer& syncer() { return syncer_; }
  [[nodiscard]] const SegmentRoller& roller() const { return roller_; }

 private:
  void pump() override;
  void on_persisted(Persisted outcome) override;
  void fence(Error error) override;
  void on_entries_cut(Op op) override;
  void on_truncation_rejected(Error error) override;
  void on_files_cut(Result<void> outcome) override;

  [[nodiscard]] bool is_busy() const;
  [[nodiscard]] bool has_side_job() const { return syncer_.is_syncing() || roller_.is_sealing() || zeros_.is_filling(); }
  // These three return true if the pump should look again.
  [[nodiscard]] bool step();
  [[nodiscard]] bool step_append();
  [[nodiscard]] bool step_roll();
  void start_truncation();
  [[nodiscard]] Result<void> check_not_truncating() const;
  void write_unsynced();
  void start_flush();
  void acknowledge();
  [[nodiscard]] bool sync_for_others();
  void settle_full_disk();
  void give_up_on_full_disk();
  void mark_clean_shutdown();
  void finish_close(Result<void> outcome);
  void fail_everything(const Error& error);

  LogIo& io_;
  LogStatus& status_;
  const SegmentList& segments_;
  LogTail& tail_;
  std::function<void()> on_truncated_;

  LogSyncer syncer_;
  ZeroFiller zeros_;
  SegmentAppender appender_;
  SegmentRoller roller_;
  LogTruncator truncator_;
  GroupCommit group_commit_;
  FullDiskRetry full_disk_;

  WaiterQueue appends_;
  Completion<void> close_done_;
  bool may_wait_ = true;  // for disk space or for a commit
  bool marking_clean_ = false;
  bool pumping_ = false;
};

}  // namespace sluice::log
