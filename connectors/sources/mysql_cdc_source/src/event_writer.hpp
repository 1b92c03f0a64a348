// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/change/table_info.hpp>
#include "capture_parts.hpp"
#include "connectors/lib/cdc/emitter.hpp"
#include "tables/layout.hpp"

namespace sluice::mysql_cdc {

// When and where an event happened.
struct Stamp {
  std::int64_t commit = 0;
  std::int64_t index = 0;
  std::int64_t time_us = 0;  // of the commit
  bool atomic = false;       // a commit marker follows
  std::string gtid = {};     // empty if the server has no GTIDs
  // The rows event.
  std::string file = {};  // empty between transactions, and then `gtid` and the rest are unset
  std::uint32_t offset = 0;
  std::uint32_t row = 0;
  std::uint32_t server_id = 0;
  std::uint64_t thread = 0;  // 0 if unknown
};

// Empty for the connector's own topic.
[[nodiscard]] std::string topic_of(const Settings& settings, const TableName& name);
// The value of cdc::TableInfo::publication.
[[nodiscard]] std::string publication_of(const Server& server, const TableName& name);
// Writes the members with which "source" begins in Sluice's own envelope.
void write_source_names(const Context& context, const Selection& selection, const TableName& name, JsonWriter& json);

// Gives the emitter what only MySQL knows about tables and changes. An event that cannot be written sets its table's `trouble`.
//
// commit_lsn is an increasing number, not a position in the binary log. The record key is the primary key, or else the first unique index
// on NOT NULL columns.
//
// A BIT is a string such as "0101", a geometry is its SRID and WKB, and MariaDB's JSON, UUID, INET4 and INET6 are text. postgres_sink
// creates real, double precision, bit, date, uuid and inet for the matching types, and varchar or text for text, ENUM and SET. It holds a
// table that has a date such as 2024-00-00. mysql_sink keeps the source's type, but stores text as VARCHAR or LONGTEXT in utf8mb4, and
// binary values above 32 bytes as LONGBLOB or GEOMETRY, or as VARBINARY in a key. In MySQL, it stores MariaDB's own types as text.
class EventWriter {
 public:
  explicit EventWriter(const CaptureParts& parts);

  void begin_poll(const PollRequest& request, bool takes_blocks) { emitter_.begin_poll(request, takes_blocks); }
  // Empty for the connector's own topic.
  [[nodiscard]] std::string topic(const TableName& name) const { return topic_of(parts_.settings, name); }

  // `before` is null for an insert, and `after` for a delete. A key change also uses the index before the stamp's.
  void change(Layout& table, const cdc::Tuple* before, const cdc::Tuple* after, const Stamp& stamp);
  void truncate(Layout& table, const Stamp& stamp, bool begins_snapshot = false);
  void marker(Layout& table, cdc::Marker::Kind kind, const Stamp& stamp);
  // Call only if the settings emit bulk changes. It uses the stamp's index.
  void bulk(Layout& table, const cdc::BulkChange& change, const Stamp& stamp);
  // Encodes the values of a bulk change. Its columns are those of the layout.
  [[nodiscard]] const cdc::RowJson& json_of(Layout& table) { return events_of(table).rows; }
  // Ends the transaction, if it had an event with an atomic stamp.
  void commit(const Stamp& stamp) { emitter_.commit(stamp.commit); }
  void resume_transaction() { emitter_.resume_transaction(); }

  // These five are for use between transactions. The stamp follows every event so far, also those of earlier connections.
  [[nodiscard]] Stamp next_stamp();
  // The rows of a table are collected in blocks. Call end_rows() before any other event, and before the state covers them.
  void row(Layout& table, const cdc::Tuple& row, cdc::LastRow last = cdc::LastRow::kNo);
  void end_rows() { emitter_.end_block(); }
  void absent_row(Layout& table, const cdc::Tuple& key) { emit(table, 'd', next_stamp(), {.before = &key, .before_is_key = true}); }
  void end_snapshot(Layout& table);

  // For Debezium's envelope: notes that rows have changed for which Debezium sends no events either.
  void note_unsent(const TableName& table, const std::string& reason);
  // Records that consumers lack changes of the table. Keeps an earlier problem.
  void report(const TableName& table, std::string code, std::string_view cause, std::string_view cure);

 private:
  [[nodiscard]] cdc::EventTable& events_of(Layout& table);
  [[nodiscard]] const cdc::EventTable& described(Layout& table, const Stamp& stamp);
  // The result is valid until the next call.
  [[nodiscard]] cdc::Change change_of(Layout& table, char op, const Stamp& stamp, const cdc::RowImages& rows);
  void emit(Layout& table, char op, const Stamp& stamp, const cdc::RowImages& rows, cdc::LastRow last = cdc::LastRow::kNo);

  const CaptureParts parts_;
  State& state_;
  cdc::Emitter emitter_;
  Stamp last_stamp_;
  std::string source_;
};

}  // namespace sluice::mysql_cdc
