// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/table_case.hpp"

#include "connectors/lib/postgres/stored_text.hpp"

namespace sluice::postgres {

std::string match_table_case(Connection& sql, const std::string& schema, const std::string& table) {
  const std::string exact(stored_name(table));
  const std::string lower = sql::lower_case(exact);
  if (lower == exact) return table;
  const Rows facts = sql.query(R"(
      SELECT s, to_regclass(format('%I.%I', s, $2::text)) IS NULL
          AND EXISTS (SELECT FROM pg_class WHERE oid = to_regclass(format('%I.%I', s, $3::text)) AND relkind IN ('r', 'p')),
        coalesce(has_table_privilege(to_regclass('sluice_tables'), 'SELECT'), false)
      FROM coalesce(nullif($1, ''), current_schema(), 'public') s)",
                               {schema, exact, lower});
  if (facts.flag(0, 2)) {
    const std::string prefix = facts.text(0, 0) + '.';
    const Rows tracked = sql.query("SELECT bool_or(target = $2 AND state->>'source' = $3) FROM sluice_tables WHERE target IN ($1, $2)",
                                   {prefix + exact, prefix + lower, table});
    if (!tracked.is_null(0, 0)) return tracked.flag(0, 0) ? lower : table;
  }
  return facts.flag(0, 1) ? lower : table;
}

}  // namespace sluice::postgres
