// SPDX-License-Identifier: Apache-2.0
// Keeps the extension types and collations of a PostgreSQL source in a mirror.
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "enum_types.hpp"
#include "target_table.hpp"

namespace sluice::postgres {

// Installs the extensions that new or retyped columns need. A record names them, so only trusted extensions qualify.
void install_extensions(Connection& sql, EnumTypes& types, const TargetTable& table, const sql::SchemaChange& change);
// The COLLATE clause for a new column of `type`. Empty if the target lacks the collation.
[[nodiscard]] std::string collate_clause(Connection& sql, const sql::TrackedColumn& column, const std::string& type);
// Implements mirror::Target::review_types. `table` is quoted.
void remove_kept_types(Connection& sql, const SinkConfig& config, const std::string& table, std::vector<mirror::LostType>& lost);

}  // namespace sluice::postgres
