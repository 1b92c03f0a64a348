// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "connectors/lib/sql/server_load.hpp"
#include "row_tables.hpp"

namespace sluice::mysql_sink {

// Stages and publishes a load of `sluice copy`. DDL commits a transaction, so a load is published in one of two ways. A transaction also
// inserts a row into the table STAGING_done. A RENAME also makes that table STAGING_renamed.
class TableLoad final : public sql::ServerLoad {
 public:
  TableLoad(Connection& sql, const Settings& settings, ChangeWriter& writer, std::string_view connector);
  // See sibling().
  TableLoad(const TableLoad& first, const sql::SiblingLoad& other);

  [[nodiscard]] sql::UntypedColumns inspect_untyped(const std::string& table, const std::vector<std::string>& columns) override;
  [[nodiscard]] bool begin(bool has_siblings) override;
  [[nodiscard]] sql::LoadState status(std::string_view token) override;
  // One transaction fills the tables that stay in place, and then one RENAME publishes the others.
  void publish(sql::LoadGroup& group) override;
  [[nodiscard]] sql::TableRelations relations(bool is_named) override;
  [[nodiscard]] std::unique_ptr<sql::LoadSteps> sibling(const sql::SiblingLoad& other) override {
    return std::make_unique<TableLoad>(*this, other);
  }
  // See sql::Session::begin_direct_load.
  void begin_direct();

 protected:
  [[nodiscard]] std::vector<std::string> table_names() override;
  [[nodiscard]] sql::LoadedTable read(const std::string& table) override;
  [[nodiscard]] std::optional<bool> has_rows(const std::string& table) override;
  void drop(const std::string& table) override { sql_.query("DROP TABLE IF EXISTS " + quote_name(table)); }
  void lock(const std::string& table) override;
  [[nodiscard]] std::string column_name(const sql::LoadedTable& table, const std::string& field) const override;
  [[nodiscard]] LedgerAccess open_ledger(bool creates) override;
  [[nodiscard]] sql::FileLedger ledger(const std::string& table) override;

 private:
  using Loads = std::vector<TableLoad*>;

  // A lock timeout, a deadlock, a shutdown or a killed statement.
  [[nodiscard]] static bool is_passing_fault(const mysql::ServerError& error);
  [[nodiscard]] bool exists(const std::string& table);
  // The definition of each column that has a new type, and "" for the others.
  [[nodiscard]] std::vector<std::string> new_definitions(const sql::LoadedTable& table, const Plan& plan) const;
  // Returns false if the user lacks a privilege that staging needs.
  [[nodiscard]] bool create_marker();
  [[nodiscard]] bool wants_direct(const Plan& plan);
  void create_staging(const sql::LoadedTable& table, const Plan& plan);
  void create(const std::string& name, const Plan& plan);
  // Adds and alters columns of `name`, which has the definition `table`.
  void alter(const std::string& name, const sql::LoadedTable& table, const Plan& plan);
  void mark_as_ours(const std::string& name);
  [[nodiscard]] bool may_have_hidden_references(const std::string& table);
  // Whether the load retypes columns by replacing the table.
  [[nodiscard]] bool swaps_table() const { return load().retype && load().mode == sql::LoadMode::kReplace; }
  void check_can_swap();
  // The statements that update the ledger, if the load uses it.
  [[nodiscard]] std::vector<std::string> ledger_changes();

  // table_load_publish.cpp defines the remaining functions.
  // Throws if a foreign key would pass a DELETE on to a table that is not replaced too. Returns whether, apart from those tables, only the
  // target's own rows refer to it.
  bool check_references(const Loads& replaced);
  // Throws if a row violates a foreign key from or to one of the tables.
  void check_foreign_keys(const Loads& cycle, const char* hint);
  // Reads the target and the staging table, and counts the staged rows.
  void open(std::optional<std::uint64_t> rows);
  // Marks the load in the open transaction, and runs the ledger's changes.
  void mark_published(const std::vector<std::string>& changes);
  // Deletes the rows that the load replaces. Its children among `replaced` must be empty.
  void delete_rows(const Loads& replaced);
  void delete_rows(const Loads& cycle, const Loads& replaced);
  void copy_rows();
  void copy_rows(const Loads& cycle);
  void drop_added_columns();
  // Fills the table that takes the target's place.
  void build_successor();
  void publish_in_place(sql::LoadGroup& group, const Loads& loads);
  void publish_by_rename(sql::LoadGroup& group, const Loads& loads);

  Connection& sql_;
  const Settings& settings_;
  ChangeWriter& writer_;
  RowTables definitions_;
  Opened opened_;
  bool records_files_ = false;
  std::string successor_;  // empty if the target is created instead
};

}  // namespace sluice::mysql_sink
