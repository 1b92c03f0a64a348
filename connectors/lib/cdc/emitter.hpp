// SPDX-License-Identifier: Apache-2.0
// Turns the changes of a source into records. docs/internals/change-protocol.md describes them.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include <sluice/change/bulk_change.hpp>
#include <sluice/change/table_info.hpp>
#include <sluice/change/working_table.hpp>
#include <sluice/context.hpp>

#include "connectors/lib/cdc/capture_settings.hpp"
#include "connectors/lib/cdc/envelope.hpp"
#include "connectors/lib/cdc/packed_change.hpp"
#include "connectors/lib/cdc/problem.hpp"
#include "connectors/lib/cdc/row_json.hpp"
#include "connectors/lib/cdc/snapshot_block.hpp"

namespace sluice::cdc {

// How far a table's snapshot is.
struct SnapshotProgress {
  bool waiting = false;     // for a snapshot to begin
  bool reading = false;     // between the start and the end of a snapshot
  bool reload = false;      // consumers have rows of the table
  bool marks_end = false;   // the begin marker has promised an end marker
  bool lacks_rows = false;  // for any reason
};

// One table with one set of columns.
struct EventTable {
  RowJson rows;
  std::string topic;  // empty for the connector's own topic
  std::string label;  // the subject of its notices
  // Receives the code, cause and cure of an event that cannot be written, before any further record is queued.
  std::function<void(std::string, std::string_view, std::string_view)> on_refusal;
  std::string source = {};                 // for the source's use: a JSON object with the first members of Change::source
  std::shared_ptr<Encoder> debezium = {};  // needed for events in Debezium's envelope

  // Set by Emitter::describe.
  std::shared_ptr<const Destination> destination = {};
  std::uint64_t revision = 0;
  bool atomic = false;

  mutable ChangePacker packer = {};

  // False if Emitter::describe must precede the next record. `now` is the revision of the source's state.
  [[nodiscard]] bool is_described(std::uint64_t now, bool as_atomic) const { return destination && revision == now && atomic == as_atomic; }
};

class Emitter {
 public:
  struct Source {
    const char* invalid_text_code;
    const char* large_event_code;
    bool checks_text = true;  // false if the database guarantees UTF-8
    std::function<void(Event&&)> enqueue;
  };

  struct Description {
    TableInfo info;  // the emitter sets the connector, the phase and the members that follow from the settings
    SnapshotProgress snapshot;
    std::string_view generation;
    std::uint64_t revision = 0;
  };

  struct Truncation {
    bool begins_snapshot = false;
    std::size_t captured_tables = 0;
    std::string slot = {};  // the value of kSlotHeader, if any
    bool skipped = false;   // see kSkippedHeader
  };

  Emitter(const CaptureSettings& settings, const Context& context, Source source);

  void limit_records(std::uint64_t bytes_max) { record_bytes_max_ = bytes_max; }
  // Takes the limits of records and of row blocks from the poll.
  void begin_poll(const PollRequest& request, bool takes_blocks);
  // Sets the topic and headers of the table's next records.
  void describe(EventTable& table, Description description) const;

  // An insert, update, delete or snapshot row. An update of the key also uses the index before the change's.
  void row(const EventTable& table, const Change& change);
  // Call only if the settings emit truncates.
  void truncate(const EventTable& table, const Change& change, const Truncation& truncation);
  // Call it for an end marker only if marks_end_of() says so. Only a gone marker has a `vacancy`.
  void marker(const EventTable& table, const Marker& marker, std::int64_t time_us, Vacancy vacancy = Vacancy::kDropped);
  // Call only if the settings emit bulk changes. EventTable::rows encodes the values. The default of a new column must be the first
  // record that has the column. The changes of a cascade precede the change of the rows that they reference.
  void bulk(const EventTable& table, const BulkChange& change, std::int64_t commit, std::int64_t index, std::int64_t time_us);
  // Whether the snapshot needs an end marker, even if the settings have changed since it began.
  [[nodiscard]] bool marks_end_of(const SnapshotProgress& snapshot) const;

  // Whether this poll's snapshot rows go into blocks. A read that starts now may then give typed cells, also in later polls.
  [[nodiscard]] bool prefers_typed_cells() const;
  // Starts a row block with a snapshot row, after it has ended the open one. Returns false if the row needs row() instead.
  // Call end_block() before any other event, and before a state that covers the rows.
  [[nodiscard]] bool begin_block(const EventTable& table, const Change& change, std::uint8_t index_step = 1);
  // Adds the table's next row, whose index is one step higher. Returns false if no block is open, or if it cannot take the row.
  [[nodiscard]] bool extend_block(const Tuple& row) { return block_has_space() && block_.add(row); }
  [[nodiscard]] bool block_has_space() const { return !block_.empty() && !block_.is_full(); }
  // Queues the open block, if there is one.
  void end_block();

  // Ends the transaction, if it had a record of an atomic table.
  void commit(std::int64_t position);
  // An earlier connection may have sent a part of the transaction.
  void resume_transaction() { transaction_open_ = settings_.whole_transactions; }

  // The lasting problem of a table whose consumers lack changes.
  [[nodiscard]] Problem incomplete(std::string code, std::string_view table, std::string_view captured_as, std::string_view cause,
                                   std::string_view cure) const;

 private:
  [[nodiscard]] Event event(const EventTable& table, Change change);
  void move_row(const EventTable& table, const Change& change);
  void push(const EventTable& table, Event event);
  // Returns false if the change must be encoded as JSON at once.
  [[nodiscard]] bool push_packed(const EventTable& table, const Change& change);
  void push_delete(const EventTable& table, Event event);
  [[nodiscard]] bool has_valid_text(const Event& event);

  const CaptureSettings& settings_;
  const Context& context_;
  const Source source_;
  const std::shared_ptr<const Destination> commits_;
  std::shared_ptr<const std::string> valid_prefix_;
  std::uint64_t record_bytes_max_ = 0;
  SnapshotBlock block_;
  SnapshotBlock::Limits block_limits_;
  bool transaction_open_ = false;
};

}  // namespace sluice::cdc
