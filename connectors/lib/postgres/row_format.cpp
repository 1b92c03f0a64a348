// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/row_format.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/json_document.hpp>

namespace sluice::postgres {
namespace {

// Lower OIDs are the same on every server.
constexpr Oid kFirstUnstableOid = 10000;

// The header's items for the built-in type under a domain or an array of domains. Empty for other types.
std::string base_type_items(Connection& catalog, Oid type) {
  const Rows base = catalog.query(R"(
      WITH RECURSIVE base AS (
        SELECT $1::oid AS oid, -1 AS modifier, false AS in_array
        UNION ALL
        SELECT CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, greatest(modifier, typtypmod), in_array OR typtype <> 'd'
        FROM base JOIN pg_type USING (oid) WHERE oid >= $2 AND (typtype = 'd' OR typoutput = 'array_out'::regproc))
      SELECT CASE WHEN in_array THEN typarray ELSE oid END, modifier
      FROM base JOIN pg_type USING (oid) WHERE oid < $2 AND (typarray <> 0 OR NOT in_array))",
                                  {std::to_string(type), std::to_string(kFirstUnstableOid)});
  return base.empty() ? "" : fmt::format(",{},{}", base.view(0, 0), base.view(0, 1));
}

std::string columns_header(const std::vector<SourceColumn>& columns, Connection& catalog) {
  std::string entries;
  for (const SourceColumn& column : columns) {
    std::string type = std::to_string(column.type);
    std::string base;
    if (column.type >= kFirstUnstableOid) {
      base = base_type_items(catalog, column.type);
      const Rows name = catalog.query("SELECT format('%s.%I', typnamespace::regnamespace, typname) FROM pg_type WHERE oid = $1", {type});
      type = cdc::json_quote(name.empty() ? "text" : name.view(0, 0));
    }
    append_item(entries, fmt::format("{}:[{},{},{:d}{}]", cdc::json_quote(column.name), type, column.modifier, column.key, base), ",");
  }
  return fmt::format("{{{}}}", entries);
}

}  // namespace

RowFormat::RowFormat(const std::vector<SourceColumn>& columns, Connection& catalog) : RowJson(columns_header(columns, catalog)) {}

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
  for (SourceColumn& column : columns) column.key = complete && named(column);
}

void read_tuple(const Rows& result, Tuple& tuple) {
  tuple.clear();
  for (int i = 0; i < PQnfields(result.get()); ++i) {
    tuple.push_back({.kind = result.is_null(0, i) ? Cell::Kind::kNull : Cell::Kind::kText, .text = result.view(0, i)});
  }
}

}  // namespace sluice::postgres
