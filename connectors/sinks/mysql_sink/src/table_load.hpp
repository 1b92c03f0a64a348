// SPDX-License-Identifier: Apache-2.0
#pragma once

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

  [[nodiscard]] bool begin() override;
  [[nodiscard]] sql::LoadState status(std::string_view token) override;
  void publish(std::uint64_t rows) override;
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
  // Throws if a foreign key would pass a DELETE on. Returns whether only the target's own rows refer to it.
  bool check_references();
  [[nodiscard]] bool may_have_hidden_references(const std::string& table);
  // Whether the load retypes columns by replacing the table.
  [[nodiscard]] bool swaps_table() const { return load().retype && load().mode == sql::LoadMode::kReplace; }
  void check_can_swap();
  // The statements that update the ledger, if the load uses it.
  [[nodiscard]] std::vector<std::string> ledger_changes(const sql::LoadedTable& table);
  // Begins the transaction, marks the load and its files in it, and deletes the rows that it replaces.
  void open_target(const std::vector<std::string>& ledger_changes);
  void copy_rows(const Plan& plan, bool in_order);
  void publish_by_rename(const sql::LoadedTable& table, const Plan& plan, bool in_order);
  void publish_in_place(const sql::LoadedTable& table, const Plan& plan, bool in_order);

  Connection& sql_;
  const std::string database_;
  RowTables definitions_;
};

}  // namespace sluice::mysql_sink
