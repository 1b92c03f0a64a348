// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>

#include "capture_status.hpp"
#include "change_reader.hpp"
#include "replication_stream.hpp"
#include "slot.hpp"

namespace sluice::postgres {

// What a capture keeps from one connection to the next.
struct CaptureProgress {
  Latest latest;
  CdcState state{.capture = {}, .position = {}, .latest = &latest};  // as of the last event read
  CdcState stored = state;                                           // as of the last event in the log
  cdc::Outbox<CdcState> outbox;
  bool starts_over = false;   // consumers have the rows of an earlier slot
  std::string signal_cursor;  // of the state that starting over has discarded
  bool reads_again = false;   // the next session requests a snapshot of every table
  bool caught_up = false;     // no event of an earlier instance is ahead of `state`
  bool finished = false;      // a one-off job has read everything, and reads no more
  std::string undecodable;    // why the server cannot decode its backlog; the next session skips it and reads every table again
};

// A connection to the slot's server. The check at the start hands it to the first session.
struct SlotConnection {
  SlotConnection(const CdcConfig& config, const Context& context) : sql(config, context, Workload::kLongRead), slot(config, context, sql) {}

  Connection sql;
  Slot slot;
};

// One connected run of a capture. It interleaves the stream with snapshots and catalog checks. After an exception it is unusable.
//
// A one-off job completes its snapshots, notes the server's current LSN, and finishes once it has stored all changes up to there. The next
// run continues from that point, and the slot retains WAL between runs.
class CaptureSession {
 public:
  // Sets up the publication and the slot, and queues a checkpoint. The log must have that before `fill` is called.
  CaptureSession(const CdcConfig& config, const Context& context, CaptureProgress& progress, CaptureStatus& status,
                 std::unique_ptr<SlotConnection> server);

  void fill(const PollRequest& request, bool takes_blocks);
  void on_stored();
  void show_status();
  // Makes the stream reach the present end of the WAL, and returns that LSN.
  [[nodiscard]] std::uint64_t catch_up();
  [[nodiscard]] std::uint64_t lag_bytes() const { return lag_bytes_; }

  [[nodiscard]] bool reads_keyless_table() const { return snapshots_.reads_keyless_table(); }
  // Every migration before this position has been noticed, and the log has the result. Returns 0 while a result is on its way.
  [[nodiscard]] std::uint64_t compared_lsn() const;
  [[nodiscard]] TableTracker& tracker() { return tracker_; }
  [[nodiscard]] Connection& sql() { return sql_; }

 private:
  void start_stream();
  void restart_stream();
  void read_stream(const PollRequest& request);
  [[nodiscard]] bool work_between_transactions();
  [[nodiscard]] bool step_one_off();
  [[nodiscard]] std::uint64_t awaited_lsn() const;
  void hurry_stream();
  void check_catalog();

  const CdcConfig& config_;
  const Context& context_;
  const bool is_one_off_ = context_.is_one_off();
  CaptureProgress& progress_;
  CdcState& state_;
  CaptureStatus& status_;
  std::unique_ptr<SlotConnection> server_;
  Connection& sql_ = server_->sql;
  Slot& slot_ = server_->slot;
  Catalog catalog_;
  EventWriter events_;
  TableTracker tracker_;
  Snapshots snapshots_;
  ChangeReader reader_;
  std::optional<ReplicationStream> stream_;

  std::size_t stream_share_ = 0;   // how many waiting messages are read before the next block of a snapshot
  std::uint64_t backlog_end_ = 0;  // the end of the WAL at the start
  std::uint64_t wanted_lsn_ = 0;   // see catch_up
  std::uint64_t end_lsn_ = 0;      // of a one-off job; 0 until its snapshots have ended
  std::uint64_t flushed_for_lsn_ = 0;
  std::uint64_t checkpoint_revision_ = 0;
  std::uint64_t lag_bytes_ = 0;
  std::uint64_t checked_at_ns_ = 0;
  std::uint64_t next_idle_ns_ = 0;
  std::uint64_t next_hurry_ns_ = 0;
  std::uint64_t hurried_lsn_ = 0;
  Duration hurry_interval_{};
  std::uint64_t next_status_ns_ = 0;
  std::pair<std::uint64_t, std::uint64_t> shown_revisions_;
  std::map<Oid, std::int64_t> lags_ms_;
};

}  // namespace sluice::postgres
