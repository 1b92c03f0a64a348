// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include <sluice/change/table_info.hpp>
#include "cdc_state.hpp"
#include "connectors/lib/cdc/emitter.hpp"
#include "connectors/lib/cdc/padding.hpp"
#include "pgoutput.hpp"

namespace sluice::postgres {

// When and where an event happened.
struct Stamp {
  Position position;
  std::uint64_t lsn = 0;
  std::int64_t time_us = 0;
  std::uint32_t xid = 0;  // 0 for a snapshot row
  bool atomic = false;    // a commit marker follows
};

// The columns of a table's events.
struct TableLayout {
  TableName name;
  RowFormat format;
  std::optional<Numbers> column_ids;  // absent if the attnums are unknown
  std::vector<SourceColumn> columns = {};
  std::vector<std::string> generated = {};
  std::vector<cdc::Expression> expressions = {};    // of `generated`
  std::shared_ptr<cdc::EventTable> events = {};     // cached by EventWriter
  std::optional<cdc::PaddingTrimmer> trimmer = {};  // likewise
  std::string streamed_source = {};                 // likewise: cdc::Change::source of the changes that have cdc::Change::numbers
};

// The layout of a table's snapshot rows: its published columns without the excluded ones.
[[nodiscard]] TableLayout layout_of(const TableDefinition& table, Connection& catalog);
// Lists the table's generated columns in a layout, which may have older names.
void add_generated_columns(const TableDefinition& table, TableLayout& layout);

// Writes the members with which "source" begins in Sluice's own envelope.
void write_source_names(const CdcConfig& config, std::string_view database, const TableName& table, JsonWriter& json);

// Gives the emitter what only PostgreSQL knows about tables and changes. An event that cannot be written sets its table's `trouble`.
//
// The record key has the columns of the replica identity index or primary key. Both ts_ms fields hold the time of the commit, or of the
// snapshot. An update that changes the key is a delete and a tombstone for the old key, and then an insert. The top-level array `unchanged`
// names the TOAST columns that an update omits. A marker follows a migration and the end of a snapshot; outside a mirror, only the end of a
// repeated one.
class EventWriter {
 public:
  EventWriter(const CdcConfig& config, const Context& context, CdcState& state, cdc::Outbox<CdcState>& outbox, Connection& catalog);

  void begin_poll(const PollRequest& request, bool takes_blocks) {
    emitter_.begin_poll(request, takes_blocks);
    warned_.clear();
  }
  // Call before the layout's first change or row. It may query the catalog.
  void prepare(TableLayout& table);

  // A key change also uses the index before the stamp's.
  void change(TableLayout& table, const pgoutput::Change& change, const Stamp& stamp);
  void truncate(TableLayout& table, const Stamp& stamp);
  // Ends the transaction, if it had an event with an atomic stamp.
  void commit() { emitter_.commit(static_cast<std::int64_t>(state_.position.lsn)); }
  void resume_transaction() { emitter_.resume_transaction(); }
  void marker(TableLayout& table, cdc::Marker::Kind kind, const Stamp& stamp, cdc::Vacancy vacancy = cdc::Vacancy::kDropped);
  void bulk(TableLayout& table, cdc::BulkChange change, const Stamp& stamp);

  // The rest is for use between transactions.
  // Follows every event so far, also those of earlier connections, and precedes the next transaction.
  [[nodiscard]] Stamp next_stamp();
  void begin_snapshot(TableLayout& table) { truncate(table, next_stamp()); }
  // The rows of a table are collected in blocks. Call end_rows() before any other event, and before the state covers them.
  void row(TableLayout& table, const Tuple& stored, cdc::LastRow last = cdc::LastRow::kNo);
  [[nodiscard]] bool prefers_typed_cells() const { return emitter_.prefers_typed_cells(); }
  void end_rows() { emitter_.end_block(); }
  void absent_row(TableLayout& table, const Tuple& key) { emit(table, 'd', next_stamp(), {.before = &key, .before_is_key = true}); }
  void end_snapshot(TableLayout& table);

  // Tells the consumers that need every change that a row of a table without a key may have no events.
  void lose_unsent_rows(const TableName& table);
  void warn_of_skipped_rows(const TableName& table);
  // These two do nothing without Debezium's envelope.
  void note_dropped(const TableName& table);
  void note_loss(Oid table, const std::string& column, debezium::Loss loss);
  // Records that consumers lack rows of the table. Keeps an earlier problem.
  void report(const TableName& table, std::string code, std::string_view cause, std::string_view cure);

 private:
  [[nodiscard]] cdc::EventTable& events_of(TableLayout& table);
  [[nodiscard]] const cdc::EventTable& described(TableLayout& table, const Stamp& stamp);
  // The result is valid until the next call.
  [[nodiscard]] cdc::Change change_of(TableLayout& table, char op, const Stamp& stamp, const cdc::RowImages& rows);
  // Returns true if the row has a new enum label, so that the table must be described again.
  [[nodiscard]] bool learn_labels(TableLayout& table, const Tuple& row);
  [[nodiscard]] bool trims_padding() const { return state_.capture->trims_padding && !config_.is_debezium(); }
  // Returns `row`, which may be null, or `buffer` with a copy that has no padding.
  [[nodiscard]] const Tuple* trimmed(TableLayout& table, const Tuple* row, Tuple& buffer) const;
  void emit(TableLayout& table, char op, const Stamp& stamp, cdc::RowImages rows);

  const CdcConfig& config_;
  const Context& context_;
  CdcState& state_;
  Connection& catalog_;
  const std::string database_;
  cdc::Emitter emitter_;
  Position last_stamp_;
  std::string source_;
  std::string sequence_;
  Tuple trimmed_before_;
  Tuple trimmed_after_;
  std::array<cdc::SourceNumber, 3> numbers_{};
  std::set<Oid> warned_;  // of skipped rows in this poll, so that a row needs no call to the host
};

}  // namespace sluice::postgres
