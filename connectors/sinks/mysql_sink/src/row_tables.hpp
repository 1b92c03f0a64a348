// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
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
  // Call whenever the writer forgets its tables.
  void forget() { tables_.clear(); }

 private:
  // The columns of a table by lower-case name, with the type if the sink has chosen it.
  using ChosenTypes = std::map<std::string, std::optional<Type>, std::less<>>;

  // Null if the table does not exist.
  [[nodiscard]] const ChosenTypes* read(std::string_view table);
  [[nodiscard]] std::string create_statement(const RowChange& change, const TableSchema* described) const;
  // Empty if the table fits the change.
  [[nodiscard]] std::string alter_statement(const RowChange& change, const TableSchema* described, const ChosenTypes& present);
  [[nodiscard]] std::string statement(const RowChange& change, const TableSchema* described);
  [[noreturn]] void run_ddl(const RowChange& change, const TableSchema* described);

  Connection& sql_;
  const Settings& settings_;
  ChangeWriter& writer_;
  TableSchemaReader schemas_;
  sql::StoredNames names_;
  std::map<std::string, ChosenTypes, std::less<>> tables_;
};

}  // namespace sluice::mysql_sink
