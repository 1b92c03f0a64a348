// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include "change_writer.hpp"
#include "connectors/lib/sql/mirror/bulk_sql.hpp"

namespace sluice::postgres {

// Applies one bulk change as one statement.
//
// The foreign keys of MySQL's cascades get indexes named sluice_index_*, to avoid scans. A cascade that could match other rows at the
// target, as in a citext column, costs a snapshot.
class BulkWriter final : private sql::BulkDialect {
 public:
  // `staging` names the changed table's staging table, or is empty.
  BulkWriter(Connection& sql, const SinkConfig& config, ChangeWriter& writer, sql::BulkOperation operation, std::string staging)
      : sql_(sql), config_(config), writer_(writer), operation_(std::move(operation)), staging_(std::move(staging)) {}

  // Returns false if the target cannot select or assign the rows exactly. `before_ddl` runs before an index is created.
  [[nodiscard]] bool run(const std::function<void()>& before_ddl);

 private:
  void create_missing_index(const sql::Lookup& columns, const std::function<void()>& before_ddl);
  [[nodiscard]] bool joins_inline() const override { return false; }
  [[nodiscard]] std::string table(std::size_t level) override { return table_at(level).own_rows(); }
  [[nodiscard]] std::string column(std::size_t level, const std::string& name) override { return column_at(level, name).quoted; }
  [[nodiscard]] std::string literal(std::size_t level, const cdc::ColumnValue& value) override;
  [[nodiscard]] std::string fold(const std::string& expression) override;

  [[nodiscard]] TargetTable& live_table(std::size_t level);
  [[nodiscard]] TargetTable& table_at(std::size_t level);
  [[nodiscard]] const Column& column_at(std::size_t level, const std::string& name);
  [[nodiscard]] bool can_select();
  // Returns false if a text column cannot hold a binary value.
  [[nodiscard]] bool convert_bytes();
  void add_staged_columns();
  void create_missing_indexes(const std::function<void()>& before_ddl);

  Connection& sql_;
  const SinkConfig& config_;
  ChangeWriter& writer_;
  sql::BulkOperation operation_;
  std::string staging_;
};

}  // namespace sluice::postgres
