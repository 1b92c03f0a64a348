// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "connectors/lib/postgres/row_format.hpp"
#include "connectors/lib/sql/column_options.hpp"
#include "connectors/lib/sql/row_preparer.hpp"
#include "sink_config.hpp"

namespace sluice::postgres {

inline constexpr const char* kCurrentSchemaQuery = "SELECT coalesce(current_schema(), 'public')";

using sql::Column, sql::Field, sql::RowChange;

[[noreturn]] inline void reject_record(std::string reason) {
  throw RecordError("postgres.record", std::move(reason));
}

// The quoted name. Throws RecordError if PostgreSQL would shorten it.
[[nodiscard]] std::string checked_name(std::string_view name);
// The column of a field outside `cdc` mode. It differs if the field's name is too long or reserved.
[[nodiscard]] std::string free_column_name(std::string_view field);
[[nodiscard]] bool is_short_name(std::string_view name);
// Throws RecordError if no table can have these columns.
void check_fields(const std::vector<Field>& fields);
// The target's spelling of a source column's type, or text if the target has no such type.
[[nodiscard]] std::string resolve_type(Connection& sql, const std::string& native_type, const std::string& native_modifier,
                                       const std::string& base_type = {}, const std::string& base_modifier = {});
// Queues the first read of resolve_type, in a transaction.
void expect_type(Connection& sql, const std::string& native_type, const std::string& native_modifier);
[[noreturn]] void refuse_source_table(std::string_view sql_name);
[[nodiscard]] TypeKind kind_of(std::string_view output_function);

// The states of the triggers and rules that act in this session, as a list for IN.
inline constexpr const char* kActiveStates = "('A', CASE current_setting('session_replication_role') WHEN 'replica' THEN 'R' ELSE 'O' END)";

// Runs a statement that needs a strong lock. A mirror waits only briefly, because the table's readers and all other tables wait meanwhile.
void run_ddl(Connection& sql, const std::string& statement);
// The same for one statement in a transaction, through the connection's queue. The caller forgets the reads that it outdates.
void enqueue_ddl(Connection& sql, const std::string& statement);

[[nodiscard]] sql::PlanRules plan_rules(const SinkConfig& config);

// The definition of one target table, and the DDL that carries out a sql::TablePlan.
//
// A name above 63 bytes becomes its first 54 bytes and a checksum. A mirror cuts it as PostgreSQL does, and a sink without create_tables
// also finds a column under that cut name. A PostgreSQL source's types are copied, and a domain that the target lacks becomes its base
// type. Without native_types, nanosecond times are stored as text, and binary values as base64.
class TargetTable final : public sql::PlannedTable {
 public:
  // An empty schema means the current one. The table need not exist.
  TargetTable(Connection& sql, const SinkConfig& config, std::string_view schema, std::string_view name);
  // Queues the constructor's reads.
  static void expect(Connection& sql, const std::string& sql_name);

  // Whether the table exists with a column for each field.
  [[nodiscard]] bool has_columns(const RowChange& change) const;
  // Creates the table, or adds and widens its columns, if the configuration allows. Throws if a field still has no column.
  // Returns true if a column has another type, which outdates the prepared statements for the table.
  bool adapt(const RowChange& change, const rows::Description& row, bool may_widen = false);
  void load();
  // Adds the columns of `model` that the change needs and this table lacks, and takes over the types of the others.
  void adapt_like(const TargetTable& model, const RowChange& change);
  void require_exists() const;
  // `source_slot` is the value of kSlotHeader. With `atomic`, concurrent readers keep seeing the old rows until the commit.
  void truncate(const RowChange& change, const rows::Description& row, std::string_view source_slot, bool atomic);

  // Returns false if this definition has seen the same lookup before.
  [[nodiscard]] bool note_lookup(const std::string& expressions) { return lookups_.insert(expressions).second; }

  // The result is valid until generation() changes.
  [[nodiscard]] const Column* column(std::string_view name) const override;
  [[nodiscard]] std::uint64_t generation() const { return generation_; }
  // Like column, but falls back to the only column that differs by case.
  [[nodiscard]] const Column* column_in_any_case(std::string_view name) const;
  [[nodiscard]] bool has_text_column(std::string_view name) const;
  [[nodiscard]] bool exists() const { return exists_; }
  [[nodiscard]] const std::string& sql_name() const { return sql_name_; }
  [[nodiscard]] const std::vector<std::string>& primary_key() const { return primary_key_; }
  [[nodiscard]] const std::vector<std::string>& key_names() const override { return primary_key_; }
  [[nodiscard]] std::span<const Column* const> optional_columns() const override { return optional_columns_; }
  // The name for UPDATE, DELETE and TRUNCATE. It covers partitions, but not tables that inherit from this one.
  [[nodiscard]] const std::string& own_rows() const { return own_rows_; }
  [[nodiscard]] const std::map<std::string, Column, std::less<>>& columns() const { return columns_; }
  // Whether = can find different texts in the column equal.
  [[nodiscard]] bool compares_loosely(const Column& column) const { return loose_columns_.contains(column.name); }
  [[nodiscard]] bool refuses_on_conflict() const { return refuses_on_conflict_; }
  [[nodiscard]] bool supports_copy() const { return supports_copy_; }
  // Whether a sql::RowFitter could change a row.
  [[nodiscard]] bool needs_fitting() const { return needs_fitting_; }

 private:
  void read_definition();
  [[nodiscard]] bool has_unique_index(const std::string& name_literals);
  void add_source_key(const rows::Description& row);
  void create(const sql::TablePlan& plan, const rows::Description& row);
  // Returns true if it has retyped a column.
  [[nodiscard]] bool alter(const sql::TablePlan& plan, const rows::Description& row);
  void require_columns(const RowChange& change, const rows::Description& row) const;
  // Runs DDL with the comments of the columns that choose_type has chosen, and reloads the definition.
  void apply_definitions(const std::string& statement);
  // A key must hold every value exactly, so it is native only if it has bytes.
  [[nodiscard]] bool is_native(const TableColumn& wanted) const;
  [[nodiscard]] std::string choose_type(const TableColumn& wanted, bool has_database_text);
  [[nodiscard]] std::string source_type(const rows::Column& source);
  [[nodiscard]] std::string define(sql::PlannedColumn planned, const rows::Description& row);
  // The column's type, followed by its DEFAULT clause.
  [[nodiscard]] std::string with_options(std::string_view name, std::string type, const sql::ColumnOptions& options);

  Connection& sql_;
  const SinkConfig& config_;
  std::string schema_;
  std::string name_;
  std::string sql_name_;
  std::string own_rows_;
  bool exists_ = false;
  bool needs_fitting_ = false;
  bool supports_copy_ = false;
  bool refuses_on_conflict_ = false;
  std::map<std::string, Column, std::less<>> columns_;
  std::unordered_map<std::string_view, const Column*> by_name_;  // the planner looks up each field of each row
  std::vector<const Column*> optional_columns_;
  std::vector<std::string> primary_key_;
  std::string comments_;  // statements that follow the next DDL
  std::uint64_t generation_ = 0;
  std::set<std::string> lookups_;
  std::set<std::string> loose_columns_;
};

}  // namespace sluice::postgres
