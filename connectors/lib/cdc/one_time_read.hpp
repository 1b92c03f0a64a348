// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include <sluice/context.hpp>
#include <sluice/plugin.hpp>

#include "connectors/lib/cdc/actions.hpp"
#include "connectors/lib/cdc/checked_connection.hpp"
#include "connectors/lib/cdc/emitter.hpp"
#include "connectors/lib/cdc/one_time_state.hpp"
#include "connectors/lib/cdc/snapshot_view.hpp"
#include "connectors/lib/cdc/throttle.hpp"

namespace sluice::cdc {

// The mode `snapshot_only` of a change source. It sends each table once, with the records of an ordinary snapshot, and then finishes.
//
// All tables of a read come from one snapshot. If that is lost, the read starts over, unless the next one provably has the same rows.
// See ADR 131.
//
// Consumers that only append cannot recognize a repeated row. A read therefore continues after a key only if the log certainly ends with
// that row. Otherwise the table starts again with a begin marker.
class OneTimeRead {
 public:
  struct Database {
    std::string code_prefix;  // such as "postgres"
    SnapshotRequest::Dialect dialect;
    std::function<std::unique_ptr<SnapshotView>()> connect;
    bool has_snapshots = true;  // false if a view shows each row as it is when it is read, so that starting over gains nothing
  };

  OneTimeRead(const CaptureSettings& settings, Context& context, Database database);

  // These are the functions of a Source. open() takes no lock at the server, since `doctor` runs it.
  void open(std::optional<std::string_view> state);
  void poll(const PollRequest& request, SourceWriter& writer);
  void on_result(BatchResult result);
  void close() { disconnect(); }
  [[nodiscard]] std::string act(const ActionRequest& request);

 private:
  struct Read {
    std::size_t table = 0;
    EventTable events;
    std::string source;
    std::vector<std::size_t> key;
    std::int64_t time_us = 0;
  };

  // The keys of the rows in a block.
  struct BlockKeys {
    std::string text;
    std::vector<std::size_t> bounds{0};       // of each value in `text`
    std::vector<blocks::Encoding> encodings;  // of each value, because few typed ones ever need printing
  };

  void restore(OneTimeState stored);
  void inspect();
  void connect();
  [[nodiscard]] bool can_start_over() const { return database_.has_snapshots && settings_.emits_truncates(); }
  // Decides which of the sent rows stay valid beside those of the new snapshot. Returns false if the read gives up.
  [[nodiscard]] bool adopt_snapshot();
  // Stores that the read has finished, if every table is done.
  void note_end();
  void note_failure(const std::exception& error);
  void disconnect();
  [[nodiscard]] bool is_due(const SnapshotView::Table& table) const;
  void fill(const PollRequest& request);
  void step();
  void start_table(std::size_t index);
  void send_rows();
  // Returns false if the row has completed a block.
  [[nodiscard]] bool send_row(const Tuple& row);
  void send_record(const Change& change);
  void enqueue(Event&& event);
  // Returns whether a new connection can continue after the last row. If so, the table's failures are forgotten.
  [[nodiscard]] bool keep_progress();
  void finish_table();
  void fail_table(const Outcome& error);
  void leave_table();
  [[nodiscard]] Change next_change(char op, const Tuple* row);
  void add_snapshot_conditions(StatusBoard::Conditions& conditions) const;
  void show_status();

  const CaptureSettings& settings_;
  Context& context_;
  const Database database_;
  const std::string invalid_text_code_ = database_.code_prefix + ".invalid_text";
  const std::string large_event_code_ = database_.code_prefix + ".large_event";
  Outbox<OneTimeState> outbox_;
  Emitter emitter_;
  StatusBoard board_{context_};
  Throttle throttle_{settings_.snapshot_rows_per_second};
  OneTimeState state_;   // as of the last event in the outbox
  OneTimeState stored_;  // as of the last event in the log
  SnapshotView::Listing listing_;
  CheckedConnection<SnapshotView> checked_;  // has made `listing_`
  std::unique_ptr<SnapshotView> view_;
  std::deque<std::size_t> due_;  // indexes in the listing, starting with the current table
  std::optional<Read> read_;
  BlockKeys block_keys_;                 // of the open block; none is open between polls
  std::map<std::string, Problem> held_;  // by id; not stored, so the next start tries again
  std::map<std::string, int> failures_;  // by id, since the last progress that a new connection keeps
  std::string last_failure_;             // that has ended a snapshot
  bool gives_up_ = false;                // once the outbox is empty
  std::int64_t index_ = 0;
  bool has_read_all_ = false;
  bool is_finished_ = false;
  std::uint64_t next_status_ns_ = 0;
};

}  // namespace sluice::cdc
