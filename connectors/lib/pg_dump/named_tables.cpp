// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/named_tables.hpp"

#include <fmt/format.h>

namespace sluice::pg_dump {
namespace {

// A table from MySQL has no schema, and may have its name in lower case.
constexpr const char* kNamedTables = R"(
    WITH named AS (
      SELECT concat(nullif(schema, '') || '.', name) AS label,
        coalesce(to_regclass(format('%I.%I', place, name)), to_regclass(format('%I.%I', place, lower(name)))) AS id
      FROM json_to_recordset($1) t(schema text, name text), coalesce(nullif(schema, ''), current_schema(), 'public') place))";

constexpr const char* kWriteCounters = R"(
    SELECT json_build_object('tables', json_object_agg(label, counters)) FROM named, LATERAL (
      SELECT sum(pg_stat_get_tuples_inserted(part) + pg_stat_get_tuples_updated(part) + pg_stat_get_tuples_deleted(part)) AS writes,
        sum(pg_relation_filenode(part)::bigint) AS files, sum(pg_table_size(part)) AS bytes
      FROM (SELECT id UNION SELECT relid FROM pg_partition_tree(id)) parts(part)) counters
    WHERE id IS NOT NULL AND current_setting('track_counts')::bool)";

std::string query_named_tables(postgres::Connection& sql, std::string_view query, JsonValue tables) {
  std::string list;
  tables.append_json(list);
  return sql.query(fmt::format("{} {}", kNamedTables, query), {list}).text(0, 0);
}

}  // namespace

std::string count_writes(postgres::Connection& sql, JsonValue tables) {
  return query_named_tables(sql, kWriteCounters, tables);
}

void analyze_tables(postgres::Connection& sql, JsonValue tables) {
  const std::string names = query_named_tables(sql, "SELECT string_agg(id::text, ', ') FROM named", tables);
  if (!names.empty()) sql.query("ANALYZE " + names);
}

void drop_created_tables(postgres::Connection& sql, JsonValue tables, const std::string& records) {
  constexpr const char* kCreated = "SELECT string_agg(id::text, ', ') FROM named JOIN {} ON kind = 'created' AND name = 'TABLE ' || label";
  const std::string names = query_named_tables(sql, fmt::format(kCreated, records), tables);
  try {
    if (!names.empty()) sql.query("DROP TABLE " + names);
  } catch (const postgres::SqlError& error) {
    if (error.sqlstate() != "2BP01") throw;
    throw ConnectorError("postgres.setup", fmt::format("a migration at the source has changed {}: {}", names, error.what()),
                         {.hint = "Drop the dependent views at the target and run the command again, which recreates those of the source. "
                                  "If a table depends on it, drop all at the target and start over with --follow --fresh."});
  }
}

}  // namespace sluice::pg_dump
