// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include <sluice/change/table_schema.hpp>

#include "change_writer.hpp"
#include "connectors/lib/sql/stored_names.hpp"

namespace sluice::mysql_sink {

// Implements `create_tables` outside `cdc` mode. It only adds and widens, so earlier records still fit when they are repeated.
class RowTables {
 public:
  RowTables(Connection& sql, const Settings& settings, ChangeWriter& writer) : sql_(sql), settings_(settings), writer_(writer) {}

  // Returns the change's table, or null for a delete from a missing table. Replaces impossible names in `change`, and makes it an insert if
  // its stream has no key. DDL would commit the transaction, so if the table needs any, this rolls back, runs it, and throws
  // sql::RepeatTransaction.
  [[nodiscard]] const Table* adapt(const Record& record, RowChange& change);
  // Of the last adapted record, with the stored names. It may be null.
  [[nodiscard]] const TableSchema* description() const { return description_; }
  // Call whenever the writer forgets its tables.
  void forget() { tables_.clear(); }
  // The definition of each column. The key's columns must all be among them, because they share a limit on their length.
  [[nodiscard]] std::vector<std::string> define_columns(const std::vector<TableColumn>& columns, const TableSchema* described) const;
  // It differs if the server cannot store the field's name.
  [[nodiscard]] static std::string column_name(std::string_view field);

 private:
  [[nodiscard]] bool exists(std::string_view table);
  [[nodiscard]] std::string create_statement(const RowChange& change, const TableSchema* described) const;
  // Empty if the table fits the change.
  [[nodiscard]] std::string alter_statement(const RowChange& change, const TableSchema* described);
  [[nodiscard]] std::string statement(const RowChange& change, const TableSchema* described);
  [[noreturn]] void run_ddl(const RowChange& change, const TableSchema* described);

  Connection& sql_;
  const Settings& settings_;
  ChangeWriter& writer_;
  TableSchemaReader schemas_;
  sql::StoredNames names_;
  const TableSchema* description_ = nullptr;
  std::string column_options_;                 // of the last adapted record
  std::set<std::string, std::less<>> tables_;  // that exist
};

}  // namespace sluice::mysql_sink
