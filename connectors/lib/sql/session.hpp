// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <sluice/change_event.hpp>
#include <sluice/outcome.hpp>

namespace sluice {
struct BlockRows;
}

namespace sluice::sql {

// Thrown by Session::apply after it has rolled the transaction back, to run DDL. The session is still usable.
struct RepeatTransaction : ConnectorError {
  using ConnectorError::ConnectorError;
};

inline constexpr std::string_view kSeekHint = "Use `sluice connector seek` to go back to the lower offset, then restart the connector.";

// The constants in which databases differ.
struct Dialect {
  std::string_view record_error;  // the error code of a rejected record
  char name_quote = '"';
  bool names_ignore_case = false;
  bool rejects_null_keys = false;
  // A statement without effect. If it is set, a connection that the server closed while idle is replaced without an error.
  std::string_view ping = {};

  // SQL for the offsets table.
  std::string_view partition_column;
  std::string_view now;
  std::string_view nothing_applied;  // the initial value of `applied`
  std::string_view keep_existing;    // the clause that makes an INSERT ignore a duplicate key

  // The error for a stored offset that went back or is missing. The texts may use {stream}, {topic}, {table}, {committed} and {stored}.
  std::string_view offset_error;
  std::string_view offset_went_back;
  std::string_view offset_missing;
  std::string_view offset_missing_hint = kSeekHint;
};

class MirrorTarget;

// One connection to the target database, with the table definitions and statements cached for it. SqlSink destroys a session that throws
// anything but a record fault.
class Session {
 public:
  using Rows = std::vector<std::vector<std::string>>;  // NULL reads as ""

  virtual ~Session() = default;

  // Writes the buffered records first.
  virtual Rows query(const std::string& statement) = 0;
  // In a transaction, these two may wait for the next query or flush, which then throws their error and does not run.
  virtual void begin() { query("BEGIN"); }
  virtual void execute(const std::string& statement) { query(statement); }
  // Writes the buffered records first.
  virtual void commit() { query("COMMIT"); }
  [[nodiscard]] virtual std::string literal(std::string_view text) const = 0;
  // Throws unless the server and the configured table are usable.
  virtual void check() = 0;
  virtual void create_offsets_table_if_missing() = 0;
  // Whether a new session would have to scan tables to rebuild the state of this one.
  [[nodiscard]] virtual bool is_costly_to_replace() const { return false; }

  // Begins the transaction of a direct load, and prepares its table. Returns the token for LoadSteps::status.
  [[nodiscard]] virtual std::string begin_direct_load(std::string_view /*connector*/) { return {}; }
  // Runs after BEGIN.
  virtual void start_transaction() {}
  // Writes or buffers one record, and advances `applied`. `topic` is the original one of a redriven record.
  // `first_attempt` is false once a transaction of the batch has failed.
  virtual void apply(const Record& record, std::string_view topic, AppliedChanges& applied, bool first_attempt) = 0;
  // Like apply, for a block of plain rows in `insert` mode. Returns the number of leading rows that it has written.
  [[nodiscard]] virtual std::uint32_t apply_block(const Record& /*first*/, const BlockRows& /*rows*/, std::string_view /*topic*/) {
    return 0;
  }
  // Precedes start_transaction if any error will close the connection. Until the commit, rows need not wait for the results of others.
  virtual void run_ahead() {}
  // Whether the transaction may last for seconds. It must not if its DDL blocks others, or if the server would cancel it.
  [[nodiscard]] virtual bool may_stay_open() const { return false; }
  // Writes the buffered records and waits for the results.
  virtual void flush() = 0;
  // Discards the buffered records and rolls the transaction back.
  virtual void rollback(bool first_attempt) = 0;
  // Whether a record of the transaction caused this error. A RecordError is always a record fault.
  [[nodiscard]] virtual bool is_record_fault(const ConnectorError& /*error*/) const { return false; }
  [[nodiscard]] virtual std::string record_fault_text(const ConnectorError& error) const { return error.what(); }
  // Whether the error means that a table is missing, unsuitable or forbidden.
  [[nodiscard]] virtual bool is_table_fault(const ConnectorError& error) const = 0;
  // The session's operations for `cdc` mode. Null if the database has no support for tracked tables.
  [[nodiscard]] virtual MirrorTarget* mirror() { return nullptr; }
};

}  // namespace sluice::sql
