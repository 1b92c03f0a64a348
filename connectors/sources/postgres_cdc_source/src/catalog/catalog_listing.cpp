// SPDX-License-Identifier: Apache-2.0
#include "catalog/catalog_listing.hpp"

#include <algorithm>
#include <sstream>

#include <fmt/format.h>

#include "connectors/lib/postgres/expression_digest.hpp"
#include "connectors/lib/postgres/pipeline.hpp"

namespace sluice::postgres {
namespace {

constexpr int kSchemaPublicationsVersion = 150000;
constexpr Oid kFirstUserOid = 16384;

// ATTACH PARTITION updates every user column's row, and CREATE TABLE writes those together with the system columns.
constexpr std::string_view kListTables = R"(
    SELECT c.oid, nspname, relname, relkind, relpersistence = 'p', relreplident, relfilenode, c.xmin, relnatts,
      greatest(reltuples, 0)::bigint, pg_has_role(relowner, 'USAGE'), relrowsecurity AND row_security_active(c.oid),
      has_schema_privilege(n.oid, 'USAGE'), relispartition,
      (SELECT string_agg(inhparent::text, ' ') FROM pg_inherits WHERE inhrelid = c.oid),
      (SELECT min(xmin::text) FROM pg_inherits WHERE inhrelid = c.oid),
      relispartition AND EXISTS (
        SELECT FROM pg_attribute a, pg_attribute s WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
          AND s.attrelid = c.oid AND s.attnum = -1 AND a.xmin = s.xmin AND a.cmin = s.cmin),
      (SELECT min(xmin::text) FROM pg_depend
       WHERE classid = 'pg_class'::regclass AND objid = c.oid AND objsubid = 0 AND refclassid = 'pg_namespace'::regclass),
      r.oid, {schema_entry}, {column_list},
      array_to_string((k.indkey::int2[])[0:k.indnkeyatts - 1], ' '),
      (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attname) FROM pg_attribute
       WHERE attrelid = c.oid AND attnum = ANY ((k.indkey::int2[])[0:k.indnkeyatts - 1])),
      k.indkey, (SELECT min(oid::bigint) FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p'), k.indisreplident, {row_filter},
      EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND objsubid = 0 AND deptype = 'e'),
      n.oid IN (SELECT objid FROM pg_depend WHERE classid = 'pg_namespace'::regclass AND deptype = 'e'),
      has_any_column_privilege(c.oid, 'SELECT'), pg_table_is_visible(c.oid)
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
      LEFT JOIN pg_publication p ON pubname = $1 LEFT JOIN pg_publication_rel r ON prrelid = c.oid AND prpubid = p.oid
      LEFT JOIN LATERAL (SELECT * FROM pg_index WHERE indrelid = c.oid AND indimmediate AND (indisprimary OR indisreplident)
                         ORDER BY indisreplident DESC LIMIT 1) k ON true
    WHERE c.oid >= 16384 AND relkind IN ('r', 'p', 'f', 'v', 'm') AND relpersistence <> 't' AND nspname <> 'information_schema')";

Numbers split_numbers(std::string_view text) {
  Numbers numbers;
  std::istringstream in{std::string(text)};
  for (std::int64_t number = 0; in >> number;) numbers.push_back(number);
  return numbers;
}

std::string oid_array(const std::vector<Oid>& oids) {
  return fmt::format("{{{}}}", fmt::join(oids, ","));
}

// Returns the publication and the tables, in one round trip with the queued commands.
std::vector<Rows> query_listing(Connection& sql, const std::string& publication_name) {
  const auto publication = sql.later(
      "SELECT oid, puballtables, to_jsonb(p) -> 'pubviaroot' = 'true', pubinsert AND pubupdate AND pubdelete AND pubtruncate, "
      "  to_jsonb(p) ->> 'pubgencols' = 's', oid || '/' || xmin, obj_description(oid, 'pg_publication'), pg_has_role(pubowner, 'USAGE') "
      "FROM pg_publication p WHERE pubname = $1",
      {publication_name});
  const bool recent = PQserverVersion(sql.get()) >= kSchemaPublicationsVersion;
  const char* const schema_entry = recent ? "(SELECT oid FROM pg_publication_namespace WHERE pnpubid = p.oid AND pnnspid = n.oid)" : "NULL";
  const Rows tables = sql.query(
      fmt::format(fmt::runtime(kListTables), fmt::arg("schema_entry", schema_entry), fmt::arg("column_list", recent ? "r.prattrs" : "NULL"),
                  fmt::arg("row_filter", recent ? "r.prqual IS NOT NULL" : "false")),
      {publication_name});
  return {*publication, tables};
}

}  // namespace

CatalogListing::CatalogListing(Connection& sql, const std::string& publication_name) {
  const std::vector<Rows> results = query_listing(sql, publication_name);
  const Rows& rows = results[1];
  if (const Rows& found = results[0]; !found.empty()) {
    publication = {.exists = true,
                   .all_tables = found.flag(0, 1),
                   .via_root = found.flag(0, 2),
                   .all_changes = found.flag(0, 3),
                   .generated_columns = found.flag(0, 4),
                   .version = found.text(0, 5),
                   .comment = found.text(0, 6),
                   .owned = found.flag(0, 7)};
  }
  for (int i = 0; i < rows.size(); ++i) {
    const auto oid = static_cast<Oid>(rows.number(i, 0));
    tables[oid] = {.name = {.oid = oid, .schema = rows.text(i, 1), .name = rows.text(i, 2)},
                   .kind = rows.view(i, 3).front(),
                   .logged = rows.flag(i, 4),
                   .identity = rows.view(i, 5).front(),
                   .filenode = static_cast<Oid>(rows.number(i, 6)),
                   .xmin = static_cast<std::uint32_t>(rows.number(i, 7)),
                   .attribute_count = static_cast<std::int64_t>(rows.number(i, 8)),
                   .rows_estimate = rows.number(i, 9),
                   .owned = rows.flag(i, 10),
                   .hides_rows = rows.flag(i, 11),
                   .schema_usable = rows.flag(i, 12),
                   .partition_of = rows.flag(i, 13) && !rows.is_null(i, 14) ? static_cast<Oid>(rows.number(i, 14)) : 0,
                   .attachment = rows.text(i, 15),
                   .born_as_partition = rows.flag(i, 16),
                   .parents = {},
                   .children = {},
                   .placement = rows.text(i, 17),
                   .listed_entry = rows.text(i, 18),
                   .schema_entry = rows.text(i, 19),
                   .column_list = split_numbers(rows.view(i, 20)),
                   .has_row_filter = rows.flag(i, 26),
                   .key = split_numbers(rows.view(i, 21)),
                   .key_names = rows.text(i, 22),
                   .key_text = rows.text(i, 23),
                   .key_constraint = rows.text(i, 24),
                   .key_is_identity_index = rows.flag(i, 25),
                   .in_extension = rows.flag(i, 27),
                   .in_extension_schema = rows.flag(i, 28),
                   .readable = rows.flag(i, 29),
                   .in_search_path = rows.flag(i, 30)};
  }
  for (int i = 0; i < rows.size(); ++i) {
    for (const std::int64_t oid : split_numbers(rows.view(i, 14))) {
      if (const auto above = tables.find(static_cast<Oid>(oid)); above != tables.end()) {
        above->second.children.push_back(static_cast<Oid>(rows.number(i, 0)));
        tables.at(static_cast<Oid>(rows.number(i, 0))).parents.push_back(above->first);
      }
    }
  }
}

const ListedTable* CatalogListing::parent(const ListedTable& table) const {
  const auto found = tables.find(table.partition_of);
  return found == tables.end() ? nullptr : &found->second;
}

bool CatalogListing::publishes(const ListedTable& table) const {
  const auto is_member = [this](const ListedTable& t) {
    return publication.all_tables || !t.listed_entry.empty() || !t.schema_entry.empty();
  };
  if (!table.logged || (table.kind != 'r' && table.kind != 'p')) return false;
  bool through_ancestor = false;
  for (const ListedTable* above = parent(table); above != nullptr; above = parent(*above)) {
    through_ancestor = through_ancestor || is_member(*above);
  }
  if (publication.via_root) return is_member(table) && !through_ancestor;
  return table.kind == 'r' && (is_member(table) || through_ancestor);
}

std::vector<const ListedTable*> CatalogListing::partitions(const ListedTable& table) const {
  std::vector<const ListedTable*> found{&table};
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (found[i]->kind != 'p') continue;
    for (const Oid child : found[i]->children) found.push_back(&tables.at(child));
  }
  found.erase(found.begin());
  return found;
}

// A partitioned table has no rows, so its partitions keep the default for their old ones.
std::map<Oid, std::vector<ListedColumn>> CatalogListing::columns(Connection& sql, const std::vector<Oid>& tables) {
  const Rows rows = sql.query(fmt::format(R"(
      WITH RECURSIVE tree AS (
        SELECT t AS root, t AS oid FROM unnest($1::oid[]) t
        UNION ALL SELECT root, inhrelid FROM tree JOIN pg_inherits ON inhparent = tree.oid JOIN pg_class c ON c.oid = inhrelid
        WHERE relispartition),
      missing AS (SELECT DISTINCT root, attname AS name FROM tree JOIN pg_attribute ON attrelid = oid WHERE atthasmissing)
      SELECT attrelid, attnum, attname, atttypid, atttypmod, attisdropped, attgenerated, root IS NOT NULL,
        has_column_privilege(attrelid, attnum, 'SELECT') IS NOT FALSE, -- null if a migration has just dropped the column or table
        attcollation, a.xmin, attnotnull, coalesce(d.oid, 0), coalesce({}, 0)
      FROM pg_attribute a LEFT JOIN missing ON root = attrelid AND name = attname
        LEFT JOIN pg_attrdef d ON attgenerated <> '' AND adrelid = attrelid AND adnum = attnum
      WHERE attrelid = ANY ($1::oid[]) AND attnum > 0 ORDER BY 1, 2)",
                                          kExpressionDigest),
                              {oid_array(tables)});
  std::map<Oid, std::vector<ListedColumn>> found;
  for (int i = 0; i < rows.size(); ++i) {
    found[static_cast<Oid>(rows.number(i, 0))].push_back({.number = static_cast<std::int64_t>(rows.number(i, 1)),
                                                          .column = {.name = rows.text(i, 2),
                                                                     .type = static_cast<Oid>(rows.number(i, 3)),
                                                                     .modifier = std::stoi(rows.text(i, 4)),
                                                                     .not_null = rows.flag(i, 11),
                                                                     .collation = static_cast<Oid>(rows.number(i, 9))},
                                                          .dropped = rows.flag(i, 5),
                                                          .generated = rows.view(i, 6).empty() ? '\0' : rows.view(i, 6).front(),
                                                          .has_default_for_old_rows = rows.flag(i, 7),
                                                          .readable = rows.flag(i, 8),
                                                          .collation = rows.text(i, 9),
                                                          .xmin = rows.text(i, 10),
                                                          .expression_oid = static_cast<Oid>(rows.number(i, 12)),
                                                          .expression_digest = static_cast<std::int64_t>(rows.number(i, 13))});
  }
  return found;
}

std::map<Oid, std::vector<TableDefinition::Member>> CatalogListing::type_members(Connection& sql,
                                                                                 const std::map<Oid, std::vector<ListedColumn>>& columns) {
  std::vector<Oid> tables;
  for (const auto& [oid, listed] : columns) {
    if (std::ranges::any_of(listed, [](const ListedColumn& each) { return each.column.type >= kFirstUserOid; })) tables.push_back(oid);
  }
  if (tables.empty()) return {};
  const Rows rows = sql.query(R"(
      WITH RECURSIVE used AS (
        SELECT attrelid AS root, attnum AS number, atttypid AS type, false AS nested
        FROM pg_attribute WHERE attrelid = ANY ($1::oid[]) AND attnum > 0 AND atttypid >= 16384
        UNION
        SELECT root, number, inner_type, nested OR typtype <> 'd' FROM used JOIN pg_type t ON t.oid = type, LATERAL (
          SELECT typbasetype UNION ALL SELECT typelem UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid) i (inner_type)
        WHERE inner_type >= 16384)
      SELECT root, e.oid, enumlabel::text, number, nested FROM used JOIN pg_enum e ON enumtypid = type
      UNION ALL
      SELECT root, type, string_agg(attnum::text, ',' ORDER BY attnum), 0, false
      FROM (SELECT DISTINCT root, type FROM used) u JOIN pg_type t ON t.oid = type JOIN pg_attribute ON attrelid = typrelid
      WHERE NOT attisdropped GROUP BY 1, 2)",
                              {oid_array(tables)});
  std::map<Oid, std::vector<TableDefinition::Member>> found;
  for (int i = 0; i < rows.size(); ++i) {
    found[static_cast<Oid>(rows.number(i, 0))].push_back({.oid = static_cast<Oid>(rows.number(i, 1)),
                                                          .state = rows.text(i, 2),
                                                          .label_of = static_cast<std::int64_t>(rows.number(i, 3)),
                                                          .nested = rows.flag(i, 4)});
  }
  return found;
}

}  // namespace sluice::postgres
