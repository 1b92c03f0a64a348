// SPDX-License-Identifier: Apache-2.0
// Keeps a sink's own tables from other roles. They hold users' rows without the users' policies, and SQL that the sink runs later.
// Each `table` is a quoted name.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

enum class PrivateKind : std::uint8_t {
  kOrdinary,
  kShared,  // other workers and connectors use it too, so it may exist
};

// Creates the table, and calls make_private in the same transaction. `definition` follows the name in the statement, and may end in
// further statements.
void create_private_table(Connection& sql, const std::string& table, std::string_view definition,
                          PrivateKind kind = PrivateKind::kOrdinary);

// Creates tables in the open transaction, in one round trip with the queued commands. Each has a name and a definition.
// Returns the statements that make them private, which must run before the commit.
[[nodiscard]] std::string create_tables_to_make_private(Connection& sql, const std::vector<std::pair<std::string, std::string>>& tables,
                                                        bool is_unlogged);

// Revokes the other roles' privileges on the table and its identity sequence. Does nothing unless the user owns the table.
void make_private(Connection& sql, const std::string& table);

// Revokes the default privileges on a bookkeeping table that an earlier release has created. It does so once, so later grants stay.
// A role keeps them if another sink's user may write the table through it.
void revoke_default_privileges(Connection& sql, const std::string& table);

// Gives a private table the privileges of a new table in its schema.
void grant_default_privileges(Connection& sql, const std::string& table);

}  // namespace sluice::postgres
