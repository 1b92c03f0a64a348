// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "change_writer.hpp"
#include "connectors/lib/sql/mirror/bulk_sql.hpp"

namespace sluice::mysql_sink {

// The names and values of one bulk operation in MySQL.
class MysqlBulkDialect final : public sql::BulkDialect {
 public:
  // `changed` is the quoted name of the changed table, or of its staging table.
  MysqlBulkDialect(Connection& sql, ChangeWriter& writer, const sql::BulkOperation& operation, std::string changed)
      : sql_(sql), writer_(writer), operation_(operation), changed_(std::move(changed)) {}

  [[nodiscard]] bool joins_inline() const override { return true; }
  [[nodiscard]] std::string table(std::size_t level) override { return level == 0 ? changed_ : live(level).quoted(); }
  [[nodiscard]] std::string column(std::size_t level, const std::string& name) override { return live(level).require(name).quoted; }
  [[nodiscard]] std::string literal(std::size_t level, const cdc::ColumnValue& value) override;
  [[nodiscard]] std::string fold(const std::string& expression) override { return "LOWER(" + expression + ')'; }
  [[nodiscard]] std::string equal(std::size_t level, const std::string& name, const std::string& left, const std::string& right) override;
  [[nodiscard]] std::vector<std::string> self_updating_columns() override;

  // Whether rows are selected by a column that may have other values than the source's.
  [[nodiscard]] bool selects_by_misfits();
  // The assigned values, followed by those for their columns of originals.
  [[nodiscard]] std::vector<cdc::ColumnValue> values_with_originals();

 private:
  [[nodiscard]] const Table& live(std::size_t level) { return writer_.table(operation_.tables.at(level)->target.table); }

  Connection& sql_;
  ChangeWriter& writer_;
  const sql::BulkOperation& operation_;
  const std::string changed_;
};

}  // namespace sluice::mysql_sink
