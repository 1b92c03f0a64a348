// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/rows/describer.hpp"
#include "connectors/lib/sql/binary_values.hpp"
#include "connectors/lib/sql/bytes_as_text.hpp"
#include "row_writer.hpp"
#include "settings.hpp"
#include "value_fit.hpp"

namespace sluice::mysql_sink {

// For a server that requires primary keys.
inline constexpr const char* kKeylessSourceHint =
    "Give the source's table a primary key, or create the target's table with an additional AUTO_INCREMENT key.";

// Throws the error again with a hint if it reports a missing table that the sink may not create.
void explain_missing_table(const mysql::ServerError& error, const Settings& settings);
// The column of a key or of the payload. Throws ConnectorError if the table lacks it.
const Column& essential_column(const Table& table, std::string_view name, const Settings& settings);

// Matches the fields of a change with the columns of its table, and writes it. Caches the definitions of tables.
class ChangeWriter {
 public:
  ChangeWriter(Connection& sql, const Settings& settings, const Context& context);

  // The reference is valid until forget.
  [[nodiscard]] const Table& table(std::string_view name) { return table(name, sql_); }
  [[nodiscard]] const Table& table(std::string_view name, Connection& catalog);
  // Reads the definitions together. A table's error is left to `table`.
  void read_tables(const std::vector<std::string>& names, Connection& catalog);
  [[nodiscard]] bool knows(std::string_view name) const { return tables_.contains(name); }
  [[nodiscard]] bool exists(std::string_view name);
  // The name of an event's target. `table` is the configured table, or else the event's.
  [[nodiscard]] std::string target_name(std::string_view schema, std::string_view table);
  // Throws RecordError for the sink's own tables and for impossible names.
  void check_name(std::string_view name) const;
  // Whether a field of this name needs sql::unreserved_name in the table, which may be missing.
  [[nodiscard]] bool is_reserved(std::string_view table_name, std::string_view field);
  // The server's collation that compares bytes and does not pad.
  [[nodiscard]] std::string_view exact_collation() const { return exact_collation_; }
  // For the changes of the mirror engine.
  [[nodiscard]] rows::Describer& describer() { return describer_; }

  // Looks up the column of each field, drops the fields that are not written, and converts the values of a PostgreSQL event.
  // Both functions throw sql::RepeatTransaction after they have rolled back to add a column of originals.
  void prepare(const Table& table, RowChange& change, const rows::Description& row);
  void write(const Table& table, RowChange& change, const rows::Description& row);
  void execute(const std::string& statement) { rows_.execute(statement); }
  void flush() { rows_.flush(); }
  std::vector<Connection::Result> flush_with(const mysql::Statements& further) { return rows_.flush_with(further); }
  void commit() { rows_.commit(); }
  void run_ahead() { rows_.run_ahead(); }
  void discard() { rows_.discard(); }
  // No rows may be buffered.
  void forget();
  // Forgets a table unless its definition has this checksum. Writes the buffered rows first if it does.
  void forget(const std::string& name, std::string_view checksum = {});
  // Forgets the tables that have changed, or have not been used since the last call. No rows may be buffered.
  void forget_outdated();

 private:
  void find_columns(const Table& table, std::vector<Field>& fields) const;
  void add_originals(const Table& table, const std::vector<std::string>& names);
  void warn_about_collation(const Table& table) const;

  Connection& sql_;
  const Settings& settings_;
  const Context& context_;
  sql::Base64Warning base64_{context_, "mysql.base64"};
  sql::BytesAsText bytes_{"mysql.record", settings_.native_types};
  sql::RowFitter fitter_{settings_, context_, sql::ValueSyntax::kMysql};
  rows::Describer describer_;
  RowWriter rows_{sql_, settings_.load};
  std::string_view exact_collation_;
  bool folds_names_ = false;  // lower_case_table_names
  std::map<std::string, std::string> folded_names_;
  std::map<std::string, Table, std::less<>> tables_;
  std::set<const Table*> used_;
  std::map<const Table*, std::map<std::string, ValueFit, std::less<>>> fits_;  // by rows::Description::native_id
};

}  // namespace sluice::mysql_sink
