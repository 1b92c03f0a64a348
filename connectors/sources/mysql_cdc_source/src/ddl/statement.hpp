// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "binlog/column.hpp"
#include "ddl/foreign_key.hpp"
#include "ddl/table_definition.hpp"
#include "ddl/write.hpp"

namespace sluice::mysql_cdc {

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
    kCreateTrigger,
    kDropTrigger,  // it has no table
  };

  Kind kind = Kind::kAlter;
  TableName table = {};
  TableName new_name = {};
  TableName like = {};                         // of CREATE TABLE ... LIKE
  std::vector<ColumnChange> columns = {};      // of ALTER TABLE
  std::vector<ColumnChange> definitions = {};  // of CREATE TABLE
  TableChange change = {};
  KeyChanges keys = {};
  std::string rewrite = {};  // why rows may have changed, apart from `columns` and `change`
  bool may_exist = false;    // CREATE TABLE IF NOT EXISTS
  bool is_opaque = false;    // nothing is known of the table afterwards, not even that it is still empty
  bool is_replaced = false;  // kRename: the statement gives the old name to another table
  bool replaces = false;     // kRename: the statement has taken the new name from another table
  bool is_by_tool = false;   // a rename by gh-ost, or a trigger of pt-online-schema-change
  std::string trigger = {};
  std::string statement = {};  // of kAlter
  std::uint64_t sql_mode = 0;
  std::uint32_t started_s = 0;              // the statement's CURRENT_TIMESTAMP; 0 if unknown
  NamedTables named = {};                   // of kWrite
  std::vector<std::string> databases = {};  // kWrite: it changed no table outside these; empty if it may have changed any

  // Whether an ALTER leaves every column, key and partition as it is, and would accept the same rows.
  [[nodiscard]] bool is_inert() const;
};

// Classifies a statement of the binary log. Syntax that it does not know counts as a rewrite.
[[nodiscard]] std::vector<Effect> effects_of(std::string_view statement, std::string_view database, std::uint64_t sql_mode);

}  // namespace sluice::mysql_cdc
