// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "ddl/tokens.hpp"

namespace sluice::mysql_cdc {

// The tables that an INSERT, REPLACE, UPDATE, DELETE or LOAD DATA names.
struct NamedTables {
  std::vector<TableName> written = {};
  std::vector<TableName> read = {};
  bool is_complete = false;  // it reaches other tables only through the triggers of `written`, or if one of these is a view
  bool is_checksum = false;  // pt-table-checksum records a result
};

[[nodiscard]] NamedTables named_tables(Tokens in, std::string_view database);

}  // namespace sluice::mysql_cdc
