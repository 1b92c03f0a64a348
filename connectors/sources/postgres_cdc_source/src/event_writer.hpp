// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>

#include <sluice/change/table_info.hpp>
#include "cdc_state.hpp"
#include "connectors/lib/cdc/envelope.hpp"
#include "connectors/lib/debezium/table_encoder.hpp"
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
  std::shared_ptr<debezium::TableEncoder> encoder = {};  // only for Debezium's envelope

  // Cached by EventWriter for one state of the table.
  std::string source = {};
  std::shared_ptr<const cdc::Destination> destination = {};
  std::shared_ptr<const TableState> destination_state = {};
  bool destination_atomic = false;
};

// The layout of a table's snapshot rows: its published columns without the excluded ones.
[[nodiscard]] TableLayout layout_of(const TableDefinition& table, Connection& catalog);

// Turns changes, snapshot rows and markers into records in the outbox. An event that cannot be written sets its table's `trouble`.
class EventWriter {
 public:
  EventWriter(const CdcConfig& config, const Context& context, CdcState& state, cdc::Outbox<CdcState>& outbox, Connection& catalog);

  void begin_poll(std::uint64_t record_bytes_max) {
    record_bytes_max_ = record_bytes_max;
    warned_.clear();
  }
  // Call before the layout's first change or row. It may query the catalog.
  void prepare(TableLayout& table);

  // A key change also uses the index before the stamp's.
  void change(TableLayout& table, const pgoutput::Change& change, const Stamp& stamp);
  void truncate(TableLayout& table, const Stamp& stamp);
  // Ends the transaction, if it had an event with an atomic stamp.
  void commit();
  void resume_transaction() { transaction_open_ = config_.whole_transactions; }
  void marker(TableLayout& table, cdc::Marker::Kind kind, const Stamp& stamp);

  // The rest is for use between transactions.
  // Follows every event so far, also those of earlier connections, and precedes the next transaction.
  [[nodiscard]] Stamp next_stamp();
  void begin_snapshot(TableLayout& table);
  void row(TableLayout& table, const Tuple& row);
  void absent_row(TableLayout& table, const Tuple& key);

  // Tells the consumers that need every change that a row of a table without a key may have no events.
  void lose_unsent_rows(const TableName& table);
  void warn_of_skipped_rows(const TableName& table);
  // These two do nothing without Debezium's envelope.
  void note_dropped(const TableName& table);
  void note_loss(Oid table, const std::string& column, debezium::Loss loss);
  // Records that consumers lack rows of the table. Keeps an earlier problem.
  void report(const TableName& table, std::string code, std::string_view cause, std::string_view cure);

 private:
  [[nodiscard]] const std::shared_ptr<const cdc::Destination>& destination(TableLayout& table, bool atomic);
  [[nodiscard]] cdc::Event event(TableLayout& table, char op, const Stamp& stamp, const cdc::RowImages& rows);
  [[nodiscard]] cdc::Event debezium_event(const TableLayout& table, char op, const Stamp& stamp, const cdc::RowImages& rows);
  void push(const TableLayout& table, cdc::Event event);
  void push_delete(const TableLayout& table, cdc::Event event);

  const CdcConfig& config_;
  const Context& context_;
  CdcState& state_;
  cdc::Outbox<CdcState>& outbox_;
  Connection& catalog_;
  const std::string database_;
  const bool checks_text_;
  const std::shared_ptr<const cdc::Destination> commits_;
  std::uint64_t record_bytes_max_ = 0;
  Position last_stamp_;
  std::string scratch_;
  std::set<Oid> warned_;  // of skipped rows in this poll, so that a row needs no call to the host
  bool transaction_open_ = false;
};

}  // namespace sluice::postgres
