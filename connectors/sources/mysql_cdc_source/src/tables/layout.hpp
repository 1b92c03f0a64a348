// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "binlog/row.hpp"
#include "ddl/statement.hpp"
#include "tables/selection.hpp"

namespace sluice::mysql_cdc {

// The columns of a table's events.
struct Layout {
  TableName name = {};
  Columns columns = {};                  // without the excluded ones; empty if they are unknown
  std::vector<std::size_t> places = {};  // of each column in the whole row
  std::vector<std::int64_t> ids = {};
  std::vector<std::size_t> key = {};  // positions in `columns`
  std::int64_t signature = 0;
  std::int64_t key_signature = 0;
  std::set<std::string> excluded = {};  // in lower case
  bool may_leak = false;                // an excluded column is missing, and may be in `columns` under another name; implies `blocked`
  Problem blocked = {};
  std::shared_ptr<cdc::EventTable> events = {};  // cached by EventWriter
  std::uint64_t filled_revision = 0;             // of a state in which EventWriter has seen that the table is not empty

  [[nodiscard]] static Layout of(const TableState& table, const Columns& all, const Selection& selection);
  // Points `values` at the layout's columns in a whole row.
  void project(const Row& row, cdc::Tuple& values) const;
  [[nodiscard]] Key key_values(const cdc::Tuple& values) const;
  [[nodiscard]] cdc::RowJson row_format() const;
};

// MariaDB logs the hidden column of a unique index on a long value.
[[nodiscard]] inline bool is_hidden_hash(const Column& column) {
  return column.name.starts_with("DB_ROW_HASH_");
}

// Keeps the ids and exclusions of the columns through one ALTER TABLE at the position `commit`.
void trace_columns(TableState& table, const std::vector<ColumnChange>& changes, std::int64_t commit, const Selection& selection);

}  // namespace sluice::mysql_cdc
