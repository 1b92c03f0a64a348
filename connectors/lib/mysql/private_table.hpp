// SPDX-License-Identifier: Apache-2.0
// Creates a sink's own tables, so that they do not depend on the server's defaults.
#pragma once

#include <string>
#include <string_view>

#include "connectors/lib/mysql/connection.hpp"

namespace sluice::mysql {

// The name of the key that a private table gets if it has no other. Its values ascend in the order of the inserts.
inline constexpr std::string_view kRowNumberColumn = "sluice_load_row";

struct PrivateTable {
  std::string name;              // unquoted
  std::string definitions;       // its columns and further indexes
  std::string primary_key = {};  // a list of columns; if empty, kRowNumberColumn is added
  bool is_shared = false;        // other workers and connectors use it too, so it may exist
};

// Whether the server has refused a table for sql_require_primary_key, or MariaDB's innodb_force_primary_key.
[[nodiscard]] bool needs_primary_key(const ServerError& error);

// The table is transactional, stores any Unicode text, and has a primary key, which some servers require. Throws ConnectorError if a shared
// table exists and is not transactional.
void create_private_table(Connection& sql, const PrivateTable& table);

}  // namespace sluice::mysql
