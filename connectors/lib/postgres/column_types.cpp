// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/column_types.hpp"

#include <string>
#include <vector>

#include <sluice/change/postgres_oids.hpp>

#include "connectors/lib/postgres/pipeline.hpp"

namespace sluice::postgres {
namespace {

// Lower OIDs are the same on every server.
constexpr Oid kFirstUnstableOid = 10000;
constexpr Oid kDefaultCollation = 100;

// The queries below continue this one. Their first column is the index of a use.
constexpr const char* kTypeUses =
    "WITH RECURSIVE used AS (SELECT n - 1 AS n, type, coll FROM unnest($1::oid[], $2::oid[]) WITH ORDINALITY u (type, coll, n))";

// Each level of a user-defined type, down to the type under a domain or an array of domains. An enum has a row for each label.
constexpr const char* kTypeLevels = R"(,
    base AS (
      SELECT n, type AS oid, -1 AS modifier, 0 AS arrays FROM used WHERE type >= $3::oid
      UNION ALL
      SELECT n, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, greatest(modifier, typtypmod), arrays + (typtype <> 'd')::int
      FROM base JOIN pg_type USING (oid) WHERE oid >= $3::oid AND (typtype = 'd' OR typoutput = 'array_out'::regproc))
    SELECT n, CASE WHEN t.oid >= $3::oid THEN 0 WHEN arrays > 0 THEN typarray ELSE t.oid END, modifier, arrays > 0 AND typdelim = ',',
      nspname, typname, enumlabel
    FROM base JOIN pg_type t USING (oid) JOIN pg_namespace s ON s.oid = typnamespace LEFT JOIN pg_enum ON enumtypid = t.oid AND arrays < 2
    ORDER BY enumsortorder)";

// Omits the collation that a built-in type has by itself, such as "C" for `name`. A dropped type is named text.
constexpr const char* kTypeNames = R"(
    SELECT n, CASE WHEN type >= $3::oid THEN coalesce(typnamespace::regnamespace::text || '.' || quote_ident(typname), 'text') END,
      (SELECT min(extname::text) FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
       WHERE classid = 'pg_type'::regclass AND objid IN (t.oid, typelem) AND deptype = 'e'),
      collnamespace::regnamespace::text || '.' || quote_ident(collname), to_jsonb(c) ->> 'collisdeterministic' = 'false'
    FROM used LEFT JOIN pg_type t ON t.oid = type
      LEFT JOIN pg_collation c ON c.oid = coll AND typcollation <> 0 AND (t.oid >= $3::oid OR typcollation <> c.oid))";

bool holds_money(Oid type) {
  return type == oid::kMoney || oid::element_of(type) == oid::kMoney;
}

void read_type_level(const Rows& levels, int row, cdc::ColumnEntry& column) {
  if (const auto base = static_cast<Oid>(levels.number(row, 1)); base != 0)
    column.base = oid::Modified{.type = base, .modifier = std::stoi(levels.text(row, 2))};
  column.is_text_array = column.is_text_array || levels.flag(row, 3);
  column.details.is_loose = column.details.is_loose || levels.view(row, 5) == "citext";
  if (levels.is_null(row, 6)) return;
  column.details.schema = levels.text(row, 4);
  column.details.name = levels.text(row, 5);
  column.details.labels.push_back(levels.text(row, 6));
}

}  // namespace

void ColumnTypes::expect(Oid type, Oid collation) {
  const Use use(type, collation);
  if (type < kFirstUnstableOid && !holds_money(type) && (collation == 0 || collation == kDefaultCollation)) known_.try_emplace(use);
  if (!known_.contains(use)) expected_.insert(use);
}

const cdc::ColumnEntry& ColumnTypes::describe(Oid type, Oid collation, Connection& catalog) {
  expect(type, collation);
  look_up(catalog);
  return known_.at({type, collation});
}

void ColumnTypes::look_up(Connection& catalog) {
  if (expected_.empty()) return;
  const std::vector<Use> uses(expected_.begin(), expected_.end());
  std::string types;
  std::string collations;
  for (const auto& [type, collation] : uses) {
    append_item(types, std::to_string(type));
    append_item(collations, std::to_string(collation == kDefaultCollation ? 0 : collation));
  }
  Pipeline pipeline(catalog);
  for (const char* const query : {kTypeLevels, kTypeNames})
    pipeline.add(std::string(kTypeUses) + query, {'{' + types + '}', '{' + collations + '}', std::to_string(kFirstUnstableOid)});
  pipeline.add("SELECT scale(0::money::numeric)");
  const std::vector<Rows> results = pipeline.run();
  const Rows& levels = results[0];
  const Rows& names = results[1];
  for (int i = 0; i < levels.size(); ++i) read_type_level(levels, i, known_[uses.at(levels.number(i, 0))]);
  for (int i = 0; i < names.size(); ++i) {
    const Use& use = uses.at(names.number(i, 0));
    cdc::ColumnEntry& column = known_[use];
    column.type_name = names.text(i, 1);
    column.details.extension = names.text(i, 2);
    column.details.collation = names.text(i, 3);
    column.details.is_loose = column.details.is_loose || names.flag(i, 4);
    if (holds_money(column.base ? column.base->type : use.first)) column.details.money_scale = static_cast<int>(results[2].number(0, 0));
  }
  expected_.clear();
}

}  // namespace sluice::postgres
