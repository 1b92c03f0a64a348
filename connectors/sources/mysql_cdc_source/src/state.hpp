// SPDX-License-Identifier: Apache-2.0
// Table definitions are stored with the position, up to a total of 640 KiB, which is about 800 tables of 20 columns. A table beyond that
// can need a snapshot for a migration that happens while the connector is stopped.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>

#include "binlog/column.hpp"
#include "binlog/gtid.hpp"
#include "connectors/lib/cdc/emitter.hpp"
#include "connectors/lib/cdc/encoded_tables.hpp"
#include "connectors/lib/cdc/notices.hpp"
#include "connectors/lib/cdc/outbox.hpp"
#include "connectors/lib/cdc/problem.hpp"
#include "connectors/lib/debezium/losses.hpp"
#include "ddl/shape.hpp"

namespace sluice::mysql_cdc {

using cdc::Problem;
// The values of a row's key columns, in the order of the index.
using Key = std::vector<std::string>;

// What migrations have done to a column. Other columns have no note, and their id is a checksum of their name.
struct ColumnNote {
  std::int64_t id = 0;
  std::string excluded_as = {};  // an earlier name that matched `exclude_columns`
};

// The table into which gh-ost or pt-online-schema-change copies the rows of a captured table.
struct Shadow {
  std::string table = {};  // in the same database; empty if there is none
  std::string alter = {};  // the statement that has changed it
  std::int64_t sql_mode = 0;
  bool is_traced = false;    // it differs from the captured table only by `alter`
  std::string trigger = {};  // one of those with which pt-online-schema-change keeps it current
};

struct TableState {
  enum class Step : std::uint8_t {
    kStreaming,
    kCreated,  // it is empty, and consumers have not heard of it
    kWaiting,  // for a snapshot to begin
    kReading,
  };

  TableName name = {};
  std::int64_t id = 0;
  std::int64_t version = 0;  // the commit position at which its last snapshot began
  // Checksums of the columns and of the key's column ids. 0 if unknown.
  std::int64_t signature = 0;
  std::int64_t key_signature = 0;
  std::int64_t created = 0;                      // Definition::created on this server; 0 after a logged migration
  std::map<std::string, ColumnNote> notes = {};  // by lower-case name
  std::vector<TableName> former_names = {};      // for `exclude_columns`
  std::set<std::string> excluded = {};           // the lower-case names of the excluded columns that it should have
  bool guessed = false;                          // a column's type came from a catalog that may be ahead of the stream
  bool announces = false;                        // a schema marker is due
  std::shared_ptr<const Shape> shape = {};       // null if unknown
  bool is_empty = false;                         // it has had no row event since it was truncated or a snapshot began
  TableName renamed_from = {};                   // until the snapshot after a rename ends
  TableName withheld_as = {};                    // an earlier name that matched `exclude_tables`
  Shadow shadow = {};
  bool vacated = false;     // a table swap has removed the table, and has yet to give its name to the replacement
  std::string unsent = {};  // the last change since its snapshot for which Debezium's envelope has no events

  Step step = Step::kStreaming;
  bool reload = false;     // consumers have rows of the table, so its snapshot ends with a marker
  bool marks_end = false;  // the begin marker of the running snapshot has promised an end marker
  bool untraced = false;   // until the snapshot, its changes may not fit the rows that consumers have
  std::string reason = {};
  Key cursor = {};  // the snapshot has sent the rows up to this key
  std::int64_t rows = 0;
  std::vector<Key> keys = {};  // rows to read again
  Problem trouble = {};        // consumers lack changes until the next snapshot
  debezium::Losses losses = {};

  // Set by State::put.
  std::string encoded = {};
  std::string encoded_shape = {};

  [[nodiscard]] bool has_no_rows() const { return step == Step::kCreated || (is_empty && !has_work() && !trouble); }
  [[nodiscard]] bool has_work() const { return step != Step::kStreaming || !keys.empty(); }
  [[nodiscard]] bool in_snapshot() const { return step == Step::kWaiting || step == Step::kReading; }
  [[nodiscard]] bool awaits_first_snapshot() const { return step == Step::kWaiting && !reload; }
  [[nodiscard]] cdc::SnapshotProgress progress() const {
    return {.waiting = step == Step::kWaiting,
            .reading = step == Step::kReading,
            .reload = reload,
            .marks_end = marks_end,
            .lacks_rows = has_work() || trouble};
  }
};
using Step = TableState::Step;

// An event in the files of one server.
struct Bookmark {
  std::string file = {};  // empty if there is none
  std::int64_t offset = 0;
  std::int64_t check = 0;  // tells it from another event at the same place
};

// The part of the state that rarely changes.
struct Capture {
  std::int64_t configured_generation = 0;
  std::string origin = {};      // random, and kept for the connector's life
  std::string generation = {};  // random; positions are comparable only within one generation
  std::string server = {};      // server_uuid, or MariaDB's server_id
  std::int64_t routing = 0;
  std::int64_t epoch = 0;      // grows with each connection, and orders the snapshot events between two transactions
  std::int64_t fork = 0;       // the first commit position that was read from this server after a failover
  std::uint64_t revision = 0;  // grows with each edit; not stored
  std::map<TableName, std::shared_ptr<const TableState>> tables = {};
  // Exclusions only, oldest first: of unselected copies and renamed tables, and of the last table under each vacant selected name.
  std::vector<std::shared_ptr<const TableState>> uncaptured = {};
  std::map<std::string, Bookmark> prepared = {};  // XA transactions
  cdc::DroppedTables dropped = {};
  // Logged statements have used these tables, and a catalog that is ahead of the stream showed no trigger or view.
  std::set<TableName> presumed_plain = {};
  std::shared_ptr<const std::string> foreign_keys = {};  // a JSON object that KeyTracker owns
  std::string signal_cursor = {};                        // see debezium::TopicSignals
  cdc::EncodedTables encoded_tables = {};                // of `tables`
};

// Transactions are numbered in the order in which they are read. The numbers are even, and the odd ones are left for snapshots.
struct Position {
  GtidSet gtids = {};       // the complete transactions
  std::int64_t commit = 0;  // the number of the last one
  Bookmark last = {};
  std::string open = {};    // identifies the next one, if State::index is not 0
  std::int64_t offset = 0;  // without GTIDs: where in last.file the stream continues; otherwise 0
};

struct State {
  std::shared_ptr<const Capture> capture = {};  // null before the first start
  std::shared_ptr<const Position> position = {};
  std::int64_t index = 0;      // how much of the open transaction has been read
  std::int64_t confirmed = 0;  // see Session::catch_up; not stored
  bool at_rest = false;        // the log has no event that follows this state; see cdc::Outbox::rest

  // Replaces `capture` with a copy and returns it for editing. Queued events keep the old one.
  Capture& edit();
  // Null if the table is not captured.
  [[nodiscard]] std::shared_ptr<const TableState> table(const TableName& name) const;
  void put(TableState table);
  void put_uncaptured(TableState table);
  void update(const TableName& name, const std::function<void(TableState&)>& change);

  [[nodiscard]] std::string encode() const;
  // Throws FatalError.
  [[nodiscard]] static State decode(std::string_view text);
};

// What a capture keeps from one connection to the next.
struct Progress {
  State state;
  State resume;  // as of the last checkpoint. Events carry it, so a crash never stores half of a step.
  State stored;
  cdc::Outbox<State> outbox;
  bool reads_again = false;  // the next session requests a snapshot of every table
  bool caught_up = false;    // no event of an earlier instance is ahead of `state`
  bool finished = false;     // a one-off job has read everything, and reads no more

  // A position alone is stored only with the next event, unless `force` is set.
  void checkpoint(bool force = false) {
    const bool edited = resume.capture != state.capture;
    resume = state;
    if (force || edited || outbox.has_unsent()) outbox.checkpoint(state);
  }
};

}  // namespace sluice::mysql_cdc
