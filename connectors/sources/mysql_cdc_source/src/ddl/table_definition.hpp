// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "ddl/column_definition.hpp"
#include "ddl/partitions.hpp"

namespace sluice::mysql_cdc {

// One clause of ALTER TABLE, or a column of CREATE TABLE.
struct ColumnChange {
  std::string from = {};                            // empty for an added column
  std::string to = {};                              // empty for a dropped column
  std::optional<ColumnDefinition> definition = {};  // of ADD, MODIFY and CHANGE
};

struct UniqueIndex {
  std::vector<std::string> columns = {};
  bool is_primary = false;
  bool is_partial = false;  // it has a prefix of a column, or an expression
};

// What CREATE TABLE defines or ALTER TABLE changes, apart from the columns.
struct TableChange {
  std::vector<UniqueIndex> added_indexes = {};
  std::string collation = {};  // the new default; empty if it stays
  bool converts = false;       // CONVERT TO CHARACTER SET
  bool drops_primary_key = false;
  bool drops_index = false;
  bool adds_constraint = false;  // INSERT IGNORE could skip rows that fitted before
  bool sets_default = false;
  PartitionChange partitions = {};
};

// Reads the definition of an index or constraint. Returns false if it is that of a column.
bool parse_constraint(Tokens in, TableChange& change);
// Reads the list of a unique index.
[[nodiscard]] UniqueIndex parse_unique_index(Tokens in);
// Finds CHARACTER SET and COLLATE among a table's options.
void parse_table_options(Tokens in, TableChange& change);
// Adds a column, and the index that its definition implies.
void add_column_change(ColumnChange column, std::vector<ColumnChange>& columns, TableChange& change);

}  // namespace sluice::mysql_cdc
