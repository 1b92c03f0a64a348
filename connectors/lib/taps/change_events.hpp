// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <sluice/json_writer.hpp>
#include <sluice/values/misfit_report.hpp>

#include "connectors/lib/cdc/emitter.hpp"
#include "connectors/lib/taps/column_value.hpp"
#include "connectors/lib/taps/protocol.hpp"

namespace sluice::taps {

// Turns a program's rows into the events of docs/internals/change-protocol.md. A read of all rows is a reload, whose end marker follows
// only if the stream was complete, unless `ignore_deletes` makes it a merge. Functions name a stream by its Feed::id.
class ChangeEvents {
 public:
  ChangeEvents(const TapSettings& settings, Context& context, Listener& listener);
  ChangeEvents(const ChangeEvents&) = delete;
  ChangeEvents& operator=(const ChangeEvents&) = delete;

  void restore(JsonValue stored);
  void write_state(JsonWriter& json) const;

  // Prepares a run of the streams in `running`, and resets the positions that a reload must not use. The state must be stored before the
  // run starts: a run after a crash must neither reuse the positions of its events, nor resume a reload that was begun again.
  void plan(const std::vector<Stream>& streams, const std::set<std::string>& running, Protocol& protocol);
  // Resets the stream's position, and makes its next rows a snapshot of the table.
  void reload(const std::string& stream, Protocol& protocol);
  // The streams whose rows are being discarded until a call of reload().
  [[nodiscard]] std::vector<std::string> restarts() const;
  // Whether this run has replaced the stream's table, or is doing so.
  [[nodiscard]] bool is_replaced(const std::string& stream) const;
  // Whether an earlier run has sent events of the stream, which this run has read too.
  [[nodiscard]] bool had_events(const std::string& stream) const { return tables_.at(stream).run.had_events; }

  void row(const Feed& feed, JsonValue data, TapRecord record, std::string_view version);
  void activated(const Feed& feed, std::string_view version);
  void completed(const Feed& feed);

  // Updates the connector's table status. Call it when all events are in the log.
  void show_tables();
  // The result of the action `tables`.
  [[nodiscard]] std::string list_tables() const;

 private:
  enum class Due : std::uint8_t { kNo, kForDeletes, kAlways };  // whether the next row begins a reload
  struct Column {
    std::string name;
    ValueType declared = kUntyped;
    ValueType type = kUntyped;    // wider than `declared` after a value that did not fit
    ValueType latest = kUntyped;  // what this run's schema declares; it replaces `declared` at the next reload
    bool not_null = false;        // in that schema
  };
  // What a table has only during one run.
  struct Run {
    std::optional<std::uint64_t> feed_revision;
    bool entered = false;
    bool is_left_out = false;  // another run reads all its rows
    bool had_events = false;   // before this run
    bool replaced = false;
    bool has_unversioned_rows = false;
    std::map<std::string, std::size_t, std::less<>> positions;  // in Table::columns
    std::vector<std::size_t> key_positions;
    std::vector<std::pair<std::size_t, std::size_t>> originals;  // the positions of a column and of its originals; set with `events`
    std::optional<cdc::EventTable> events;                       // nothing after a change
    std::string checksum;                                        // for Table::staged; set with `events`
  };
  struct Table {
    std::string schema = {};
    std::string name = {};  // empty before the first event
    std::string topic = {};
    std::string method = {};  // the mode and cursor
    std::vector<Column> columns = {};
    KeyFields key = {};
    std::int64_t version = 0;
    Due due = Due::kNo;
    bool open = false;              // a reload has begun and not ended
    bool restarts = false;          // see restarts()
    std::string row_version = {};   // Singer's latest `version`
    std::string live_version = {};  // that of the latest ACTIVATE_VERSION
    std::string staged = {};        // a checksum of the columns with which a reload of existing rows has begun
    bool selected = true;
    Run run = {};
  };

  Table& enter(const Feed& feed);
  void reset(const std::string& stream, Protocol& protocol);
  void note_version(Table& table, std::string_view version);
  // Whether a snapshot of a table with this key keeps the rows that it lacks.
  [[nodiscard]] bool merges(const KeyFields& key) const { return settings_.ignore_deletes && !key.empty(); }
  // Returns whether a snapshot must begin.
  bool prepare(Table& table, const Feed& feed);
  void follow_schema(Table& table, const Feed& feed, bool begins);
  [[nodiscard]] ValueType first_type(const Table& table, const std::string& column, ValueType type) const;
  std::size_t column_position(Table& table, std::string_view name);
  // Fills cells_. Returns false if the rows that were sent do not suit the columns any more.
  bool encode(Table& table, const Feed& feed, JsonValue data, bool key_only);
  // Whether the column takes a wider type for a value that does not fit, instead of the nearest value.
  [[nodiscard]] bool widens(const Table& table, std::size_t position) const;
  // Reports the values of cells_ that do not fit, and adds the columns for their originals.
  void note_misfits(Table& table, const Feed& feed);
  // Fills tuple_ from cells_.
  void build_tuple(const Table& table, const Feed& feed, bool is_upsert);
  void restart(Table& table, const Feed& feed, std::string_view reason);
  void changed(Table& table);
  // Builds the headers. It can make the stream restart.
  void describe(Table& table, const Feed& feed);
  // A database's log leaves out large values that did not change. Only some sinks keep the stored value.
  void warn_of_omission(const Feed& feed, const Column& column);
  void begin(Table& table, const Feed& feed);
  void begin_merge(Table& table, const Feed& feed);
  [[nodiscard]] cdc::Change next_change(const Table& table, char op, const cdc::RowImages& rows, std::int64_t time_us);
  void send(cdc::Event event);

  const TapSettings& settings_;
  Context& context_;
  Listener& listener_;
  const cdc::CaptureSettings capture_;
  cdc::Emitter emitter_;
  values::MisfitReport misfits_;
  std::string generation_;
  std::int64_t commit_ = 0;  // of all events of a run
  std::int64_t index_ = 0;
  bool has_catalog_ = false;
  bool status_is_current_ = false;
  std::map<std::string, Table> tables_;
  std::vector<JsonValue> values_;  // of the current row, parallel to its table's columns
  std::vector<ColumnValue> cells_;
  cdc::Tuple tuple_;
  TapRecord record_;  // the protocol's part of the row that is being emitted
};

}  // namespace sluice::taps
