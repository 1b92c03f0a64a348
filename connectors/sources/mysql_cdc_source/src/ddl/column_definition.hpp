// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "ddl/literal.hpp"
#include "ddl/shape.hpp"

namespace sluice::mysql_cdc {

// A column as CREATE TABLE or ALTER TABLE spells it.
struct ColumnDefinition {
  DeclaredColumn column = {};
  bool inherits_collation = true;
  bool is_understood = true;     // if not, the other members are unreliable
  bool may_be_required = false;  // a TIMESTAMP without NULL, which explicit_defaults_for_timestamp can make NOT NULL
  bool is_surely_null = false;   // in existing rows, even if the definition is not understood
  bool is_primary = false;
  bool is_checked = false;  // it has CHECK or REFERENCES
  std::optional<Literal> default_value = {};
  std::optional<std::string> after = {};  // empty for FIRST

  // The column that the server makes of it, in a table with this default collation.
  [[nodiscard]] DeclaredColumn resolve(const std::string& table_collation, bool is_mariadb) const;
};

// Reads everything that follows the column's name.
[[nodiscard]] ColumnDefinition parse_column(std::string name, Tokens in, std::uint64_t sql_mode);
// Reads CHARACTER SET or COLLATE, if one comes next, into a DeclaredColumn::collation that starts empty.
bool accept_collation(Tokens& in, std::string& collation);

}  // namespace sluice::mysql_cdc
