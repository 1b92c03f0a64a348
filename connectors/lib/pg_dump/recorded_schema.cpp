// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/recorded_schema.hpp"

#include "connectors/lib/pg_dump/schema_diff.hpp"

namespace sluice::pg_dump {

std::optional<std::vector<Definition>> recorded_schema(postgres::Connection& sql, const std::vector<Definition>& source,
                                                       const std::map<std::string, std::string>& created) {
  const std::string to_user = sql.query("SELECT format(' OWNER TO %I;', current_user), set_config('search_path', '', false)").text(0, 0);
  std::vector<Definition> target;
  std::size_t recorded = 0;
  for (const Definition& definition : source) {
    const auto record = created.find(definition.key);
    const bool is_created = record != created.end() && record->second == SchemaDiff::fingerprint(definition);
    // A publication needs no table, so the target may have had it before.
    if (is_created != (definition.stage == Stage::kTables) || definition.type == "PUBLICATION") return std::nullopt;
    if (is_created) ++recorded;
    // The user owns what the move has created. The schema `public` has an owner, but is not created.
    const bool has_owner = definition.type == "OWNER" && definition.sql.ends_with(to_user) && definition.key != "OWNER of SCHEMA public";
    if (is_created || has_owner) target.push_back({.type = definition.type, .key = definition.key, .sql = definition.sql});
  }
  if (recorded != created.size()) return std::nullopt;
  add_catalog_facts(sql, target);
  return target;
}

}  // namespace sluice::pg_dump
