// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "binlog/column.hpp"

namespace sluice::mysql_cdc {

// One clause of ALTER TABLE.
struct ColumnChange {
  std::string from = {};            // empty for an added column
  std::string to = {};              // empty for a dropped column
  std::optional<Column> type = {};  // of MODIFY and CHANGE
};

// What a statement does to one table.
struct Effect {
  enum class Kind : std::uint8_t {
    kCreate,
    kDrop,
    kDropDatabase,
    kRename,
    kTruncate,
    kAlter,
    kWrite,  // rows changed without row events; an empty name stands for any table
  };

  Kind kind = Kind::kAlter;
  TableName table = {};
  TableName new_name = {};
  TableName like = {};  // of CREATE TABLE ... LIKE
  std::vector<ColumnChange> columns = {};
  std::string rewrite = {};  // why rows may have changed, apart from the types in `columns`
  bool may_exist = false;    // CREATE TABLE IF NOT EXISTS
  bool drops_constraint = false;
  bool is_opaque = false;  // nothing is known of the table afterwards, not even that it is still empty
  std::vector<std::string> databases = {};  // kWrite: it changed no table outside these; empty if it may have changed any
};

// Classifies a statement of the binary log. The table maps describe the columns, so this only has to tell which tables a statement
// concerns, and whether their rows provably stay the same. Syntax that it does not know counts as a rewrite.
[[nodiscard]] std::vector<Effect> effects_of(std::string_view statement, std::string_view database, std::uint64_t sql_mode);

// Whether a change of type in strict mode leaves every value as it was.
[[nodiscard]] bool keeps_values(const Column& before, const Column& after);

}  // namespace sluice::mysql_cdc
