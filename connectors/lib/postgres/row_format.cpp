// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/row_format.hpp"

#include <algorithm>

#include <sluice/values/array_text.hpp>

namespace sluice::postgres {
namespace {

// Lower OIDs are the same on every server.
constexpr Oid kFirstUnstableOid = 10000;

cdc::TypeDetails describe_enum(Connection& catalog, const std::string& type) {
  const Rows rows = catalog.query(R"(
      SELECT nspname, typname, enumlabel FROM pg_enum JOIN pg_type t ON t.oid = enumtypid JOIN pg_namespace n ON n.oid = typnamespace
      WHERE enumtypid = $1 ORDER BY enumsortorder)",
                                  {type});
  if (rows.empty()) return {};
  cdc::TypeDetails details{.schema = rows.text(0, 0), .name = rows.text(0, 1)};
  for (int i = 0; i < rows.size(); ++i) details.labels.push_back(rows.text(i, 2));
  return details;
}

// Sets the name of a user-defined type, and the built-in type under a domain or an array of domains.
void describe_user_type(Connection& catalog, cdc::ColumnEntry& column) {
  const std::string type = std::to_string(column.type.type);
  const Rows levels = catalog.query(R"(
      WITH RECURSIVE base AS (
        SELECT $1::oid AS oid, -1 AS modifier, false AS in_array, 0 AS arrays
        UNION ALL
        SELECT CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, greatest(modifier, typtypmod), in_array OR typtype <> 'd',
          arrays + (typtype <> 'd')::int
        FROM base JOIN pg_type USING (oid) WHERE oid >= $2 AND (typtype = 'd' OR typoutput = 'array_out'::regproc))
      SELECT CASE WHEN oid >= $2 THEN 0 WHEN in_array THEN typarray ELSE oid END, modifier, in_array AND typdelim = ',',
        typtype = 'e' AND arrays < 2, oid, typname = 'citext'
      FROM base JOIN pg_type USING (oid))",
                                    {type, std::to_string(kFirstUnstableOid)});
  for (int i = 0; i < levels.size(); ++i) {
    if (const auto base = static_cast<Oid>(levels.number(i, 0)); base != 0)
      column.base = oid::Modified{.type = base, .modifier = std::stoi(levels.text(i, 1))};
    column.is_text_array = column.is_text_array || levels.flag(i, 2);
    if (levels.flag(i, 3)) column.details = describe_enum(catalog, levels.text(i, 4));
    if (levels.flag(i, 5)) column.details.is_loose = true;
  }
  const Rows name = catalog.query(R"(
      SELECT format('%s.%I', typnamespace::regnamespace, typname),
        (SELECT min(extname::text) FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
         WHERE classid = 'pg_type'::regclass AND objid IN (t.oid, typelem) AND deptype = 'e')
      FROM pg_type t WHERE oid = $1)",
                                  {type});
  column.type_name = name.empty() ? "text" : name.view(0, 0);
  if (!name.empty()) column.details.extension = name.text(0, 1);
}

// Omits the collation that a built-in type has by itself, such as "C" for `name`.
void describe_collation(Connection& catalog, const SourceColumn& column, cdc::TypeDetails& details) {
  constexpr Oid kDefaultCollation = 100;
  if (column.collation == 0 || column.collation == kDefaultCollation) return;
  const Rows rows = catalog.query(R"(
      SELECT format('%s.%I', collnamespace::regnamespace, collname), to_jsonb(c) ->> 'collisdeterministic' = 'false'
      FROM pg_collation c, pg_type t WHERE c.oid = $1 AND t.oid = $2 AND typcollation <> 0 AND (t.oid >= $3 OR typcollation <> c.oid))",
                                  {std::to_string(column.collation), std::to_string(column.type), std::to_string(kFirstUnstableOid)});
  if (rows.empty()) return;
  details.collation = rows.text(0, 0);
  details.is_loose = details.is_loose || rows.flag(0, 1);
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
    describe_collation(catalog, column, entries.back().details);
    if (const Oid base = entries.back().base.value_or(entries.back().type).type;
        base == oid::kMoney || oid::element_of(base) == oid::kMoney)
      entries.back().details.money_scale = static_cast<int>(catalog.query("SELECT scale(0::money::numeric)").number(0, 0));
  }
  return entries;
}

std::vector<std::string> unlisted_labels(const cdc::ColumnEntry& column, const Cell& cell) {
  std::vector<std::string> unlisted;
  if (cell.kind != Cell::Kind::kText) return unlisted;
  const auto check = [&](std::string_view label) {
    const std::vector<std::string>& labels = column.details.labels;
    if (std::ranges::find(labels, label) == labels.end()) unlisted.emplace_back(label);
  };
  if (!column.is_text_array) {
    check(cell.text);
    return unlisted;
  }
  using Token = values::ArrayScanner::Token;
  values::ArrayScanner scanner(cell.text);
  std::string buffer;
  for (Token token = scanner.next(); token < Token::kEnd; token = scanner.next()) {
    if (token == Token::kItem) check(scanner.item(buffer));
  }
  return unlisted;
}

}  // namespace

RowFormat::RowFormat(const std::vector<SourceColumn>& columns, Connection& catalog) : RowFormat(column_entries(columns, catalog)) {}

RowFormat::RowFormat(std::vector<cdc::ColumnEntry> entries) : RowJson(entries) {
  if (std::ranges::any_of(entries, [](const cdc::ColumnEntry& column) { return !column.details.labels.empty(); }))
    entries_ = std::move(entries);
}

bool RowFormat::learn_labels(const Tuple& row, Connection& catalog) {
  bool has_learned = false;
  for (std::size_t i = 0; i < std::min(entries_.size(), row.size()); ++i) {
    std::vector<std::string>& labels = entries_[i].details.labels;
    if (labels.empty()) continue;
    const std::vector<std::string> unlisted = unlisted_labels(entries_[i], row[i]);
    if (unlisted.empty()) continue;
    cdc::ColumnEntry latest{.type = entries_[i].type};
    describe_user_type(catalog, latest);
    // The catalog lacks a label that has been renamed since.
    labels.insert(labels.end(), unlisted.begin(), unlisted.end());
    cdc::keep_labels(labels, latest.details.labels);
    labels = std::move(latest.details.labels);
    has_learned = true;
  }
  if (has_learned) *this = RowFormat(entries_);
  return has_learned;
}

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

void read_attributes(std::vector<SourceColumn>& columns, Connection& catalog, Oid table) {
  const Rows rows = catalog.query("SELECT attname, attnotnull, attcollation FROM pg_attribute WHERE attrelid = $1 AND attnum > 0",
                                  {std::to_string(table)});
  for (int i = 0; i < rows.size(); ++i) {
    const auto found = std::ranges::find(columns, rows.view(i, 0), &SourceColumn::name);
    if (found == columns.end()) continue;
    found->not_null = rows.flag(i, 1);
    found->collation = static_cast<Oid>(rows.number(i, 2));
  }
}

void read_tuple(const Rows& result, Tuple& tuple) {
  tuple.clear();
  for (int i = 0; i < PQnfields(result.get()); ++i) {
    tuple.push_back({.kind = result.is_null(0, i) ? Cell::Kind::kNull : Cell::Kind::kText, .text = result.view(0, i)});
  }
}

}  // namespace sluice::postgres
