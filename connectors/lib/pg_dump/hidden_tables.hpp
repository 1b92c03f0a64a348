// SPDX-License-Identifier: Apache-2.0
// A sink creates the tables that the source gains during a move, and cannot know whether they have row security. It therefore hides their
// rows from other roles until the switch. The policy `sluice_move` marks such a table.
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/pg_dump/schema_diff.hpp"

namespace sluice::pg_dump {

// The first read of hide_new_table.
inline constexpr const char* kHasMoveRecords = "SELECT has_table_privilege(to_regclass('sluice_move'), 'SELECT')";

// Does nothing unless the sink belongs to a move. Call it in the transaction that creates the table, whose name is quoted.
void hide_new_table(postgres::Connection& sql, const Context& context, const std::string& table);

// Adds the switch's statement that removes the mark, and any row security that the move has enabled but the source's table lacks.
void reveal_table(const Definition& source, const SchemaDiff& diff, std::vector<std::string>& statements);

}  // namespace sluice::pg_dump
