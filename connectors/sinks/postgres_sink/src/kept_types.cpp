// SPDX-License-Identifier: Apache-2.0
#include "kept_types.hpp"

#include <algorithm>
#include <utility>

namespace sluice::postgres {

void install_extensions(Connection& sql, EnumTypes& types, const TargetTable& table, const sql::SchemaChange& change) {
  for (const sql::TrackedColumn& column : change.after) {
    if (column.details.extension.empty()) continue;
    const auto old = std::ranges::find(change.before, column.id, &sql::TrackedColumn::id);
    const bool is_retyped = old != change.before.end() && old->type != column.type;
    if (!is_retyped && table.column_in_any_case(column.name) != nullptr) continue;
    const Rows wanted = sql.read(R"(
        SELECT name, (parse_ident($2))[1] FROM pg_available_extensions JOIN pg_available_extension_versions v USING (name)
        WHERE name = $1 AND installed_version IS NULL AND version = default_version AND to_jsonb(v) ->> 'trusted' = 'true'
          AND has_database_privilege(current_database(), 'CREATE'))",
                                 {column.details.extension, column.type});
    if (!wanted.empty()) types.create_extension(wanted.text(0, 0), wanted.text(0, 1));
  }
}

// The sink does not follow a later change of the collation. A nondeterministic one could then merge the source's distinct keys.
std::string collate_clause(Connection& sql, const sql::TrackedColumn& column, const std::string& type) {
  if (column.details.collation.empty()) return "";
  const Rows found = sql.read(R"(
      SELECT name FROM pg_collation, format('%s.%I', collnamespace::regnamespace, collname) name
      WHERE name = $1 AND collisdeterministic AND has_schema_privilege(collnamespace, 'USAGE')
        AND collencoding IN (-1, pg_char_to_encoding(getdatabaseencoding())) AND (collprovider <> 'i' OR getdatabaseencoding() = 'UTF8')
        AND (SELECT typcollation <> 0 FROM pg_type WHERE oid = to_regtype($2)))",
                              {column.details.collation, type});
  return found.empty() ? "" : " COLLATE " + found.text(0, 0);
}

void remove_kept_types(Connection& sql, const SinkConfig& config, const std::string& table, std::vector<mirror::LostType>& lost) {
  for (const mirror::LostType& candidate : std::exchange(lost, {})) {
    const sql::TrackedColumn& column = *candidate.column;
    const Rows facts = sql.read(R"(
        SELECT strpos($3, '.') = 0 OR right($3, length(quote_ident(typname)) + 1) = '.' || quote_ident(typname),
          $4 = '' OR $4 = (SELECT format('%s.%I', collnamespace::regnamespace, collname) FROM pg_collation WHERE oid = attcollation),
          typname = 'text'
        FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = to_regclass($1) AND attnum = $2)",
                                {table, std::to_string(column.number), column.type, column.details.collation});
    if (facts.empty() || (facts.flag(0, 0) && facts.flag(0, 1))) continue;
    // A domain's base type gives the same answers to queries.
    const bool became_text = !facts.flag(0, 0) && facts.flag(0, 2) && column.base_type.empty();
    lost.push_back({.column = &column, .is_curable = config.keep_types && (became_text || !facts.flag(0, 1))});
  }
}

}  // namespace sluice::postgres
