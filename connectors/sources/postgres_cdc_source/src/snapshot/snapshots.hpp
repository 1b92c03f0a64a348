// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <set>

#include "snapshot/open_writers.hpp"
#include "snapshot/table_snapshot.hpp"

namespace sluice::postgres {

// Runs the snapshots that the state asks for, a few tables at a time. A table whose read fails is tried again later.
class Snapshots {
 public:
  Snapshots(const CdcConfig& config, const Context& context, Connection& sql, CdcState& state, TableTracker& tracker, EventWriter& events)
      : config_(config), context_(context), sql_(sql), state_(state), tracker_(tracker), events_(events) {}

  // Starts snapshots and sends a block of rows, if one is due. Call between transactions. Returns whether it sent any.
  bool step(std::uint64_t stored_revision);
  // See TableSnapshot::intercept. Also queues the rows whose values this change leaves unknown to consumers.
  [[nodiscard]] bool intercept(Oid table, const pgoutput::Change* change, const Stamp& stamp, const TableLayout& layout);

  [[nodiscard]] bool active() const { return !running_.empty(); }
  // Whether a block of rows can become due at any moment.
  [[nodiscard]] bool is_busy() const;
  // Whether the last step found no table that needs a read, held or not.
  [[nodiscard]] bool is_idle() const { return idle_revision_ == state_.capture->revision; }
  // Whether a table is being read, or waits for a read and is not held.
  [[nodiscard]] bool has_work() const;
  [[nodiscard]] bool waits_for_writers() const { return !fences_.empty(); }
  [[nodiscard]] bool pauses_stream() const;
  // Whether a read is under way that cannot be resumed.
  [[nodiscard]] bool reads_keyless_table() const;
  // The transaction that has long kept the table's snapshot from beginning, or an empty text.
  [[nodiscard]] std::string blocker(Oid table) const;
  [[nodiscard]] std::uint64_t awaited_lsn() const;
  // Why the table's reads fail, or null.
  [[nodiscard]] const Outcome* failure(Oid table) const;
  // A failed read often means that the table has changed.
  [[nodiscard]] bool wants_check() const { return wants_check_; }
  void checked() { wants_check_ = false; }

 private:
  struct Failure {
    Outcome outcome;
    int count = 0;
    std::uint64_t retry_at_ns = 0;
  };

  struct Fence {
    std::uint64_t revision = 0;  // of the snapshot that waits
    std::uint64_t report_at_ns = 0;
    std::unique_ptr<OpenWriters> writers = {};
  };

  void find_unwritten(std::uint64_t stored_revision);
  [[nodiscard]] bool writers_have_ended(const TableDefinition& table, std::uint64_t stored_revision);
  void start_due(std::uint64_t stored_revision);
  void interrupt(Oid table);
  [[nodiscard]] cdc::LastRow last_row_of(Oid table);
  // True if the server cannot tell at once.
  [[nodiscard]] bool may_have_rows(const TableDefinition& table);
  void queue_incomplete_row(Oid table, const pgoutput::Change& change, const TableLayout& layout);

  const CdcConfig& config_;
  const Context& context_;
  Connection& sql_;
  CdcState& state_;
  TableTracker& tracker_;
  EventWriter& events_;
  cdc::Throttle throttle_{config_.snapshot_rows_per_second};
  std::optional<ChunkReaders> readers_;
  std::map<Oid, std::unique_ptr<TableSnapshot>> running_;
  std::map<Oid, Failure> failures_;
  std::map<Oid, Fence> fences_;
  std::map<Oid, std::uint64_t> unwritten_;  // the revisions of due snapshots that need no fence, because their table had no writer
  std::set<Oid> exclusive_;                 // tables without a key whose changes did not fit in memory during a read
  Oid last_served_ = 0;
  std::uint64_t scanned_revision_ = 0;
  std::uint64_t idle_revision_ = 0;
  std::uint64_t next_scan_ns_ = 0;
  bool wants_check_ = false;
};

}  // namespace sluice::postgres
