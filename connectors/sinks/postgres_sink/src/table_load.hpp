// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "connectors/lib/sql/server_load.hpp"
#include "sink_config.hpp"

namespace sluice::postgres {

// Stages and publishes a load of `sluice copy`. The publishing transaction creates the table STAGING_done, which marks it as committed.
class TableLoad final : public sql::ServerLoad {
 public:
  // All steps but begin_direct need a connection with Workload::kLoad.
  TableLoad(Connection& sql, const SinkConfig& config, std::string_view connector);

  [[nodiscard]] bool begin() override;
  [[nodiscard]] sql::LoadState status(std::string_view token) override;
  void publish(std::uint64_t rows) override;
  // See sql::Session::begin_direct_load.
  [[nodiscard]] std::string begin_direct();

 protected:
  [[nodiscard]] std::vector<std::string> table_names() override;
  [[nodiscard]] sql::LoadedTable read(const std::string& table) override;
  [[nodiscard]] std::optional<bool> has_rows(const std::string& table) override;
  void drop(const std::string& table) override { sql_.query("DROP TABLE IF EXISTS " + qualified(table)); }
  // Only queues the lock. The next round trip must change nothing, because it runs even if the lock fails.
  void lock(const std::string& table) override;
  [[nodiscard]] std::string column_name(const sql::LoadedTable& table, const std::string& field) const override;
  [[nodiscard]] LedgerAccess open_ledger(bool creates) override;
  [[nodiscard]] sql::FileLedger ledger(const std::string& table) override;

 private:
  [[nodiscard]] std::string qualified(const std::string& table) const { return quote(schema_) + '.' + quote(table); }
  // Evaluates a condition on the table's row `c` of pg_class. False for a missing table.
  [[nodiscard]] bool holds(const std::string& table, std::string_view condition);
  [[nodiscard]] std::string own_rows(const std::string& table);
  // Like read, but takes one round trip without the key.
  [[nodiscard]] sql::LoadedTable read(const std::string& table, bool with_key);
  // Queues the lookup of a type's name, unless it is known.
  const Rows& expect_type_name(const Type& type);
  [[nodiscard]] std::string type_name(const Type& type);
  [[nodiscard]] std::string staged_columns(const Plan& plan);
  [[nodiscard]] bool wants_direct(const Plan& plan);
  // A SQL expression: whether a publication would include a new table.
  [[nodiscard]] std::string publishes_new_tables() const;
  [[nodiscard]] bool is_published();
  // Makes a staging table private. Returns false instead if another role may have changed it, so that the load starts over.
  [[nodiscard]] bool secure_staging(std::string_view suffix);
  // The statement that records a column's type in its comment, if it needs one.
  [[nodiscard]] std::string type_note(const std::string& table, const Planned& column, const Type& type) const;
  // Queues the comment on the target, which has the columns of `table`.
  void mark_as_ours(const sql::LoadedTable& table);
  void check_no_cascade();
  // Locks the target against other loads, and begins the transaction.
  [[nodiscard]] sql::LoadedTable open_target();
  // Creates, empties and alters the target as the load needs.
  void prepare_target(const sql::LoadedTable& table, const Plan& plan);
  void empty_target();
  // Returns false if the table should be truncated instead.
  [[nodiscard]] bool delete_rows();
  void alter_column(const Planned& column, const Type& type);
  void copy_rows(const Plan& plan, bool in_order);
  void record_files(const sql::LoadedTable& table);

  Connection& sql_;
  const bool is_native_;
  const std::string schema_;
  std::map<Connection::Parameters, std::shared_ptr<const Rows>> type_names_;  // by OID and modifier
};

}  // namespace sluice::postgres
