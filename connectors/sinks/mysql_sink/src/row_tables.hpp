// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "change_writer.hpp"
#include "connectors/lib/sql/row_preparer.hpp"

namespace sluice::mysql_sink {

// Renders the plans of sql::TablePlanner, for plain rows and for Debezium's events.
class RowTables final : public sql::TableEditor {
 public:
  RowTables(Connection& sql, const Settings& settings, ChangeWriter& writer);

  [[nodiscard]] const sql::TablePlanner& planner() const { return planner_; }
  [[nodiscard]] bool exists(std::string_view table);
  [[nodiscard]] const Table* find(const RowChange& change) override;
  void reload(const RowChange& change) override;
  // DDL would commit the transaction, so this rolls back, runs it, and throws sql::RepeatTransaction.
  [[noreturn]] void adapt(const RowChange& change, const rows::Description& row) override;
  [[nodiscard]] bool is_reserved(const RowChange& change, std::string_view name) override {
    return writer_.is_reserved(change.table, name);
  }
  // The definition of each column. The key's columns must all be among them, because they share a limit on their length.
  [[nodiscard]] std::vector<std::string> define_columns(const std::vector<TableColumn>& columns, const rows::Description& row) const;
  [[nodiscard]] static bool is_possible_name(std::string_view name);
  // It differs if the server cannot store the field's name.
  [[nodiscard]] static std::string column_name(std::string_view field);

 private:
  // The definitions, separated by commas.
  [[nodiscard]] std::string define_new_columns(const sql::TablePlan& plan, const rows::Description& row) const;
  [[nodiscard]] std::string define_wider_column(const Table& table, const TableColumn& wanted, const rows::Description& row) const;
  // Empty if the table fits the change.
  [[nodiscard]] std::string statement(const RowChange& change, const rows::Description& row);

  Connection& sql_;
  const Settings& settings_;
  ChangeWriter& writer_;
  const sql::TablePlanner planner_;
};

}  // namespace sluice::mysql_sink
