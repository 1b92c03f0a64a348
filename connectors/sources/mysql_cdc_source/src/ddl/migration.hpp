// SPDX-License-Identifier: Apache-2.0
// A column is followed without a snapshot only if its name is ASCII and its clause has no IF [NOT] EXISTS. In a strict sql_mode, it may
// also get NOT NULL, another integer type or another character set.
//
// A new column is a bulk change if it has a constant default that the server does not round, or is NOT NULL. For a TIMESTAMP, only
// CURRENT_TIMESTAMP counts. A lost partition is a bulk change if the partition key is one integer or date column, or its YEAR, TO_DAYS or
// UNIX_TIMESTAMP.
//
// The swap of gh-ost or pt-online-schema-change counts as the tool's ALTER TABLE if the shadow table has its default name, was created
// during the capture, and was altered at most once. A change that can lose data while the tool copies, such as a new constraint, a narrower
// type or a renamed column, still costs a snapshot.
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
