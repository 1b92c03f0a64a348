// SPDX-License-Identifier: Apache-2.0
// Reads and changes the definitions of tables for plain rows.
#pragma once

#include "connectors/lib/sqlite/database.hpp"

namespace sluice::sqlite {

struct Column {
  std::string name = {};
  std::string declared = {};
  std::string default_sql = {};
  bool not_null = false;
  bool generated = false;
  std::string collation = {};  // read_definition leaves it empty
};

struct Definition {
  std::string name = {};
  std::vector<Column> columns = {};  // empty if the table is missing
  std::vector<std::string> key = {};
  bool is_ours = false;  // create_table has made it, and would give the same definition again
  bool is_strict = false;
  bool resolves_conflicts = false;  // a constraint may have ON CONFLICT, which drops rows without an error

  [[nodiscard]] bool exists() const { return !columns.empty(); }
  // These ignore case, as SQLite does.
  [[nodiscard]] const Column* find(std::string_view column) const;
  [[nodiscard]] Column* find(std::string_view column);
};

[[nodiscard]] Definition read_definition(Database& database, const std::string& table);
// Empty for the default collation, and for a missing column.
[[nodiscard]] std::string collation_of(Database& database, const std::string& table, const std::string& column);
void create_table(Database& database, const Definition& table);
// Creates one of the sink's own tables. It is declared like the others, because a staging table may be renamed. A shared one may exist.
void create_private_table(Database& database, const Definition& table, bool is_shared = false);
void add_column(Database& database, Definition& table, Column column);
// Views and other tables keep the names that they refer to.
void rename_table(Database& database, const std::string& from, const std::string& to);
// Gives a table that is_ours other column types. It keeps its rows, indexes and triggers.
void rebuild_table(Database& database, const Definition& table);

[[nodiscard]] bool has_name(std::span<const std::string> names, std::string_view name);
// The quoted names, each after `prefix`.
[[nodiscard]] std::string name_list(std::span<const std::string> names, const std::string& prefix = "");

}  // namespace sluice::sqlite
