// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "ddl/statement.hpp"

namespace sluice::mysql_cdc {

// What an ALTER TABLE does to a table and its rows.
struct Migration {
  std::optional<Shape> shape = {};            // nothing if it is not known
  std::string rewrite = {};                   // why the rows may have changed in a way that the next two do not describe
  std::vector<cdc::ColumnValue> filled = {};  // new columns, with the value of every row in the format of a Row
  std::vector<RowCondition> removed = {};
};

// `before` may be null.
[[nodiscard]] Migration migrate(const Shape* before, const Effect& alter, bool is_mariadb);
// The same for a tool that has altered an empty copy of the table, and filled it with INSERT IGNORE.
[[nodiscard]] Migration migrate_by_copy(const Shape* before, const Effect& alter, bool is_mariadb);
// The table that the catalog describes. `statement` is the result of SHOW CREATE TABLE, or empty.
[[nodiscard]] Shape catalog_shape(const Columns& columns, std::string_view statement, bool is_mariadb);
// The table that CREATE TABLE makes. Nothing if the statement does not tell.
[[nodiscard]] std::optional<Shape> created_shape(const Effect& create, bool is_mariadb);

}  // namespace sluice::mysql_cdc
