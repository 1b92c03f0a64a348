// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/row_format.hpp"

#include <algorithm>

namespace sluice::postgres {
namespace {

// Lower OIDs are the same on every server.
constexpr Oid kFirstUnstableOid = 10000;

// Sets the name of a user-defined type, and the built-in type under a domain or an array of domains.
void describe_user_type(Connection& catalog, cdc::ColumnEntry& column) {
  const std::string type = std::to_string(column.type.type);
  const Rows levels = catalog.query(R"(
      WITH RECURSIVE base AS (
        SELECT $1::oid AS oid, -1 AS modifier, false AS in_array
        UNION ALL
        SELECT CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, greatest(modifier, typtypmod), in_array OR typtype <> 'd'
        FROM base JOIN pg_type USING (oid) WHERE oid >= $2 AND (typtype = 'd' OR typoutput = 'array_out'::regproc))
      SELECT CASE WHEN oid >= $2 THEN 0 WHEN in_array THEN typarray ELSE oid END, modifier, in_array AND typdelim = ','
      FROM base JOIN pg_type USING (oid))",
                                    {type, std::to_string(kFirstUnstableOid)});
  for (int i = 0; i < levels.size(); ++i) {
    if (const auto base = static_cast<Oid>(levels.number(i, 0)); base != 0)
      column.base = oid::Modified{.type = base, .modifier = std::stoi(levels.text(i, 1))};
    column.is_text_array = column.is_text_array || levels.flag(i, 2);
  }
  const Rows name = catalog.query("SELECT format('%s.%I', typnamespace::regnamespace, typname) FROM pg_type WHERE oid = $1", {type});
  column.type_name = name.empty() ? "text" : name.view(0, 0);
}

std::vector<cdc::ColumnEntry> column_entries(const std::vector<SourceColumn>& columns, Connection& catalog) {
  std::vector<cdc::ColumnEntry> entries;
  for (const SourceColumn& column : columns) {
    entries.push_back({.name = column.name,
                       .type = {.type = column.type, .modifier = column.modifier},
                       .key = column.key,
                       .key_position = column.key_position,
                       .not_null = column.not_null});
    if (column.type >= kFirstUnstableOid) describe_user_type(catalog, entries.back());
  }
  return entries;
}

}  // namespace

RowFormat::RowFormat(const std::vector<SourceColumn>& columns, Connection& catalog) : RowJson(column_entries(columns, catalog)) {}

std::vector<SourceColumn> result_columns(const Rows& result) {
  std::vector<SourceColumn> columns;
  columns.reserve(static_cast<std::size_t>(PQnfields(result.get())));
  for (int i = 0; i < PQnfields(result.get()); ++i) {
    columns.push_back({.name = PQfname(result.get(), i), .type = PQftype(result.get(), i), .modifier = PQfmod(result.get(), i)});
  }
  return columns;
}

std::vector<std::string> key_columns(Connection& catalog, Oid table) {
  const Rows rows = catalog.query(R"(
      SELECT attname
      FROM (SELECT * FROM pg_index WHERE indrelid = $1 AND indimmediate AND (indisprimary OR indisreplident)
            ORDER BY indisreplident DESC LIMIT 1) i, generate_series(0, indnkeyatts - 1) n, pg_attribute
      WHERE attrelid = indrelid AND attnum = indkey[n] ORDER BY n)",
                                  {std::to_string(table)});
  std::vector<std::string> names;
  names.reserve(static_cast<std::size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) names.push_back(rows.text(i, 0));
  return names;
}

void mark_key(std::vector<SourceColumn>& columns, const std::vector<std::string>& names) {
  const auto named = [&](const SourceColumn& column) { return std::ranges::find(names, column.name) != names.end(); };
  const bool complete = std::ranges::count_if(columns, named) == std::ssize(names);
  for (SourceColumn& column : columns) {
    column.key = complete && named(column);
    column.key_position = cdc::key_position(names, column.name);
  }
}

void mark_not_null(std::vector<SourceColumn>& columns, Connection& catalog, Oid table) {
  const Rows rows =
      catalog.query("SELECT attname FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND attnotnull", {std::to_string(table)});
  for (int i = 0; i < rows.size(); ++i) {
    if (const auto found = std::ranges::find(columns, rows.view(i, 0), &SourceColumn::name); found != columns.end()) found->not_null = true;
  }
}

void read_tuple(const Rows& result, Tuple& tuple) {
  tuple.clear();
  for (int i = 0; i < PQnfields(result.get()); ++i) {
    tuple.push_back({.kind = result.is_null(0, i) ? Cell::Kind::kNull : Cell::Kind::kText, .text = result.view(0, i)});
  }
}

}  // namespace sluice::postgres
