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
  TableLoad(Connection& sql, const SinkConfig& config, std::string_view connector)
      : TableLoad(sql, config.load, config.schema, config.table, connector, config.native_types) {}
  TableLoad(Connection& sql, const sql::LoadSettings& load, const std::string& schema, const std::string& table, std::string_view connector,
            bool is_native);

  [[nodiscard]] sql::UntypedColumns inspect_untyped(const std::string& table, const std::vector<std::string>& columns) override;
  [[nodiscard]] bool begin(bool has_siblings) override;
  [[nodiscard]] sql::LoadState status(std::string_view token) override;
  void publish(sql::LoadGroup& group) override;
  [[nodiscard]] sql::TableRelations relations(bool is_named) override;
  [[nodiscard]] std::unique_ptr<sql::LoadSteps> sibling(const sql::SiblingLoad& other) override;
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
  using Loads = std::vector<TableLoad*>;
  using Family = sql::TableFamily<TableLoad*>;

  // Connection, deadlock, resources, lock timeout, shutdown.
  [[nodiscard]] static bool is_passing_fault(const SqlError& error);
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
  // Locks and secures the staging tables, in one round trip if they are private. With kStaged, they may still be empty or missing.
  [[nodiscard]] sql::LoadState lock_staging();
  // Makes a staging table private. Returns false instead if another role may have changed it, so that the load starts over.
  [[nodiscard]] bool secure_staging(std::string_view suffix);
  // The statement that records a column's type in its comment, if it needs one.
  [[nodiscard]] std::string type_note(const std::string& table, const Planned& column, const Type& type) const;
  // Queues the comment on the target, which has the columns of `table`.
  void mark_as_ours(const sql::LoadedTable& table);

  // table_load_publish.cpp defines the remaining functions.
  // A SQL array of the targets' OIDs.
  [[nodiscard]] static std::string target_ids(const Loads& loads);
  // Throws if a foreign key would pass a DELETE on to a table that is not replaced too.
  void check_no_cascade(const Loads& replaced);
  void create_schema();
  // Locks the target against writers if the mode needs that, and reads it. Call it in the transaction.
  void open_target();
  // Plans for the staging table, and counts its rows.
  void open_staging(std::optional<std::uint64_t> rows);
  void record_files();
  void empty_targets(const Family& family);
  // Returns false if the tables should be truncated instead.
  [[nodiscard]] bool delete_rows(const Family& family);
  // Whether the staging table becomes the target.
  [[nodiscard]] bool is_renamed() const { return !opened_.table.exists && opened_.staged.exists && !is_ordered(opened_.staged); }
  // Creates and alters the target as the load needs.
  void prepare_target();
  void alter_column(const Planned& column, const Type& type);
  // Gives an untyped column its first type.
  void settle_column(const Planned& column, const Type& type);
  // Removes the staged rows that an upsert overwrites, and returns the statements that copy the others.
  [[nodiscard]] std::vector<std::string> copying_statements();
  void copy_rows(const Loads& cycle);
  void publish_unpublished(sql::LoadGroup& group, Loads loads);

  Connection& sql_;
  const bool is_native_;
  const std::string schema_;
  bool records_files_ = false;
  Opened opened_;
  std::map<Connection::Parameters, std::shared_ptr<const Rows>> type_names_;  // by OID and modifier
};

}  // namespace sluice::postgres
