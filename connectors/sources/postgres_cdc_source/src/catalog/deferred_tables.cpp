// SPDX-License-Identifier: Apache-2.0
#include "catalog/deferred_tables.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <sluice/json_writer.hpp>

#include "connectors/lib/cutover/schema.hpp"
#include "connectors/lib/postgres/pipeline.hpp"

namespace sluice::postgres {
namespace {

// The size of table $1, the statements that let it be followed, and a digest of the definitions that its rows must fit.
constexpr const char* kDeferredTableFacts = R"(
    SELECT sum(CASE WHEN pg_relation_size(c.oid) > 0 THEN pg_table_size(c.oid) ELSE 0 END),
      CASE WHEN bool_and(relpersistence = 'p' AND relkind <> 'f') THEN
        string_agg(format('ALTER TABLE %s.%I REPLICA IDENTITY %s;', relnamespace::regnamespace, relname, coalesce((
          SELECT 'USING INDEX ' || quote_ident(x.relname) FROM pg_index JOIN pg_class x ON x.oid = indexrelid
          WHERE indrelid = c.oid AND c.oid = $1::oid AND c.relkind = 'r' AND indisunique AND indimmediate AND indisvalid
            AND indpred IS NULL AND indexprs IS NULL AND NOT EXISTS (
              SELECT FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
                AND (NOT attnotnull OR attgenerated <> ''))
          ORDER BY indisprimary DESC, indnkeyatts, x.relname LIMIT 1), 'FULL')), ' ' ORDER BY c.oid) END,
      sum(hashtextextended(concat(c.oid, ARRAY(SELECT oid FROM pg_constraint WHERE conrelid = c.oid AND contype <> 'f' ORDER BY 1),
        ARRAY(SELECT indexrelid FROM pg_index WHERE indrelid = c.oid AND indisunique ORDER BY 1),
        ARRAY(SELECT (attname, atttypid, atttypmod, attnotnull, (SELECT oid FROM pg_attrdef WHERE adrelid = attrelid AND adnum = attnum
                                                                 AND attgenerated <> ''),
                      (SELECT count(*) FROM pg_enum WHERE enumtypid = atttypid))
              FROM pg_attribute WHERE attrelid = c.oid ORDER BY attnum)), 0))
    FROM pg_class c WHERE c.oid = ANY ($1::oid || ARRAY(SELECT relid::oid FROM pg_partition_tree($1::oid))))";

bool lacks_logged_changes(const CatalogListing& listing, const ListedTable& table) {
  const auto is_unlogged = [](const ListedTable* level) { return !level->logged || level->kind == 'f'; };
  return is_unlogged(&table) || std::ranges::any_of(listing.partitions(table), is_unlogged);
}

// With `may_repeat`, returns nothing if a table has been dropped or renamed since the observation.
std::optional<std::string> describe_observed(Connection& sql, const Observation& seen, bool with_versions, bool may_repeat) {
  using cutover::json_of;
  sql.set_up(Workload::kLongRead);
  Pipeline queries(sql);
  std::set<std::string> exclusions;
  for (const auto& [oid, table] : seen.deferred) {
    queries.add(kDeferredTableFacts, {std::to_string(oid)});
    // The version changes with the rows. Without rows, the query still fails for an UNLOGGED table on a standby.
    queries.add(fmt::format("SELECT concat(count(*), ' ', sum(hashtextextended(xmin::text, 0))), count(*) FROM {}{} WHERE {}",
                            table->partitioned ? "" : "ONLY ", table->name.sql(), with_versions));
    for (const auto& [number, entry] : table->shape.excluded) exclusions.insert(json_of(entry));
  }
  const std::vector<Rows> results = queries.run_each();
  auto result = results.begin();
  std::string response;
  JsonWriter json(response, JsonWriter::Text::kUnchecked);
  json.begin_object().key("followed").number(seen.tables.size()).key("tables").begin_array();
  for (const auto& [oid, table] : seen.deferred) {
    const Rows& facts = *result++;
    const Rows& version = *result++;
    try {
      facts.check();
      version.check();
    } catch (const SqlError& error) {
      if (may_repeat && error.sqlstate() == "42P01") return std::nullopt;
      throw ConnectorError("postgres.table",
                           fmt::format("table {} can be neither followed nor copied: {}", table->name.sql(), error.what()),
                           {.hint = table->blocked.hint});
    }
    json.begin_object().key("schema").raw(json_of(table->name.schema)).key("name").raw(json_of(table->name.name));
    json.key("entry").raw(json_of("ONLY " + table->name.sql())).key("bytes").raw(facts.view(0, 0));
    json.key("cure").raw(json_of(facts.view(0, 1))).key("shape").string(facts.view(0, 2));
    json.key("version").raw(json_of(version.view(0, 0))).key("rows").raw(version.view(0, 1)).end_object();
  }
  json.end_array().key("exclude_columns").begin_array();
  for (const std::string& exclusion : exclusions) json.raw(exclusion);
  json.end_array().end_object();
  return response;
}

}  // namespace

void defer_unfollowable_tables(const CatalogListing& listing, Observation& seen) {
  for (const auto& [oid, table] : seen.tables) {
    if (table->published || table->unreadable || !table->unmet_exclusions.empty()) continue;
    if (table->blocked.code != "postgres.replica_identity" && !lacks_logged_changes(listing, listing.tables.at(oid))) continue;
    seen.deferred.emplace(oid, table);
    seen.withheld.push_back(table->name.label());
  }
  for (const auto& [oid, table] : seen.deferred) seen.tables.erase(oid);
}

std::string describe_deferred_tables(Connection& sql, const std::function<Observation()>& observe, bool with_versions) {
  constexpr int kListingsMax = 5;
  for (int listings = 1;; ++listings) {
    std::optional<std::string> described = describe_observed(sql, observe(), with_versions, /*may_repeat=*/listings < kListingsMax);
    if (described) return *std::move(described);
  }
}

}  // namespace sluice::postgres
