// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/definition.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include <fmt/format.h>

#include <sluice/json_writer.hpp>

#include "connectors/lib/cutover/schema.hpp"
#include "connectors/lib/pg_dump/dump_cache.hpp"
#include "connectors/lib/pg_dump/dump_parser.hpp"
#include "connectors/lib/postgres/pipeline.hpp"

namespace sluice::pg_dump {
namespace {

using cutover::json_of;
using postgres::Connection, postgres::Rows;
using ByKey = std::map<std::string, Definition*>;

// The first column of each query is a key, in which pg_dump writes a space for a line break.
constexpr const char* kDumpedTables = R"(
    SELECT 'TABLE ' || nspname || '.' || c.relname, c.oid::regclass::text, c.relkind = 'p',
      (SELECT 'TABLE ' || nspname || '.' || relname FROM pg_class r JOIN pg_namespace s ON s.oid = r.relnamespace
       WHERE c.relispartition AND r.oid = pg_partition_root(c.oid)), NOT c.relrowsecurity
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.relkind IN ('r', 'p') AND c.oid >= 16384
    UNION ALL SELECT 'TYPE ' || nspname || '.' || typname, t.oid::regtype::text, false, NULL, false
    FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace WHERE typtype = 'e')";

constexpr const char* kDumpedParts = R"(
    WITH tables AS (SELECT c.oid AS id, 'TABLE ' || nspname || '.' || relname AS key
                    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
                    WHERE relkind IN ('r', 'p') AND c.oid >= 16384)
    SELECT key, 'column', quote_ident(attname), format_type(atttypid, atttypmod),
      (SELECT format('%s.%I', collnamespace::regnamespace, collname) FROM pg_collation WHERE oid = attcollation AND oid <> typcollation),
      CASE WHEN attgenerated = '' THEN pg_get_expr(adbin, adrelid) END,
      CASE WHEN attgenerated <> '' THEN format('GENERATED ALWAYS AS (%s) %s', pg_get_expr(adbin, adrelid),
                                               CASE attgenerated WHEN 's' THEN 'STORED' ELSE 'VIRTUAL' END) END,
      attnotnull, atttypid >= 16384, attnum::real AS place
    FROM tables JOIN pg_attribute ON attrelid = id AND attnum > 0 AND NOT attisdropped JOIN pg_type t ON t.oid = atttypid
      LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
    UNION ALL SELECT key, CASE contype WHEN 'c' THEN 'check' ELSE 'key' END, quote_ident(conname), pg_get_constraintdef(k.oid),
      NULL, NULL, NULL, false, false, 2000
    FROM tables JOIN pg_constraint k ON conrelid = id WHERE contype = 'p' OR (contype = 'c' AND convalidated AND conislocal)
    UNION ALL SELECT 'TYPE ' || nspname || '.' || typname, 'label', quote_literal(enumlabel),
      coalesce('AFTER ' || quote_literal(lag(enumlabel) OVER (PARTITION BY t.oid ORDER BY enumsortorder)), ''),
      NULL, NULL, NULL, false, false, enumsortorder
    FROM pg_enum JOIN pg_type t ON t.oid = enumtypid JOIN pg_namespace n ON n.oid = typnamespace
    ORDER BY place, 3)";

constexpr const char* kDumpedConstraints = R"(
    SELECT CASE contype WHEN 'f' THEN 'FK ' ELSE '' END || 'CONSTRAINT ' || nspname || '.' || c.relname || ' ' || conname,
      c.oid::regclass, quote_ident(conname), c.relkind = 'p', 'TABLE ' || nspname || '.' || c.relname,
      CASE WHEN contype = 'f' AND convalidated THEN (
        SELECT format('SELECT DISTINCT ROW(%s)::text FROM %s%s c WHERE %s AND NOT EXISTS (SELECT FROM %s p WHERE %s) ORDER BY 1 LIMIT 20',
                      string_agg(format('c.%I', own.attname), ', '), CASE c.relkind WHEN 'r' THEN 'ONLY ' END, c.oid::regclass,
                      string_agg(format('c.%I IS NOT NULL', own.attname), ' AND '), confrelid::regclass,
                      string_agg(format('p.%I OPERATOR(%s.%s) c.%I', parent.attname, oprnamespace::regnamespace, oprname, own.attname),
                                 ' AND '))
        FROM unnest(conkey, confkey, conpfeqop) u(child_column, parent_column, operator) JOIN pg_operator o ON o.oid = operator
          JOIN pg_attribute own ON own.attrelid = conrelid AND own.attnum = child_column
          JOIN pg_attribute parent ON parent.attrelid = confrelid AND parent.attnum = parent_column) END,
      EXISTS (SELECT FROM pg_class WHERE oid IN (conrelid, confrelid) AND relrowsecurity AND relforcerowsecurity),
      coalesce(pg_partition_root(confrelid)::oid, confrelid)
    FROM pg_constraint k JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = c.relnamespace
    WHERE contype IN ('p', 'u', 'f') AND c.oid >= 16384)";

constexpr const char* kDumpedIndexes = R"(
    SELECT 'INDEX ' || nspname || '.' || relname, indrelid::regclass, relkind = 'I'
    FROM pg_index JOIN pg_class x ON x.oid = indexrelid JOIN pg_namespace n ON n.oid = relnamespace WHERE x.oid >= 16384)";

// The sink builds a plain primary key after a table's snapshot. Any other key that identifies its rows must exist before them.
constexpr const char* kEarlyIndexes = R"(
    SELECT unnest(ARRAY['CONSTRAINT ' || nspname || '.' || c.relname || ' ' || x.relname, 'INDEX ' || nspname || '.' || x.relname,
                        'INDEX ATTACH ' || nspname || '.' || x.relname])
    FROM pg_index JOIN pg_class c ON c.oid = indrelid JOIN pg_class x ON x.oid = indexrelid JOIN pg_namespace n ON n.oid = c.relnamespace
    WHERE c.oid >= 16384 AND (indisprimary OR indisreplident)
      AND (c.relkind = 'p' OR c.relispartition OR c.relreplident = 'i' OR x.relname::text <> c.relname || '_pkey' OR indnatts <> indnkeyatts
           OR x.reloptions IS NOT NULL OR indisclustered OR indisexclusion OR NOT indimmediate))";

constexpr auto kSwitchTypes =
    std::to_array<std::string_view>({"FK CONSTRAINT", "CHECK CONSTRAINT", "TRIGGER", "EVENT TRIGGER", "RULE", "POLICY", "ACL",
                                     "DEFAULT ACL", "PUBLICATION", "PUBLICATION TABLE", "PUBLICATION TABLES IN SCHEMA"});

std::string key_in(const Rows& rows, int row, int column) {
  std::string key = rows.text(row, column);
  std::ranges::replace_if(key, [](char c) { return c == '\n' || c == '\r'; }, ' ');
  return key;
}

// Calls `use` for each row whose key is in the dump.
void for_dumped_rows(const Rows& rows, const ByKey& by_key, const auto& use) {
  for (int i = 0; i < rows.size(); ++i) {
    if (const auto found = by_key.find(key_in(rows, i, 0)); found != by_key.end()) use(*found->second, rows, i);
  }
}

Stage stage_of(const Entry& entry, Stage previous) {
  // These follow the object that they describe.
  if (entry.type == "COMMENT" || entry.type == "SECURITY LABEL") return previous;
  // pg_dump completes a view by this rule if the view needs a primary key.
  if (entry.type == "RULE" && entry.name.ends_with(" _RETURN")) return Stage::kIndexes;
  // Without policies, it hides all rows from other roles until the switch.
  if (entry.type == "ROW SECURITY") return Stage::kTables;
  if (std::ranges::count(kSwitchTypes, entry.type) > 0) return Stage::kSwitch;
  return entry.is_post_data ? Stage::kIndexes : Stage::kTables;
}

// A source's own publication, with its tables and its comment.
bool is_sources_own(const Entry& entry) {
  if (entry.type == "COMMENT") return entry.name.starts_with("PUBLICATION sluice_");
  return entry.type.starts_with("PUBLICATION") && entry.name.starts_with("sluice_");
}

std::string name_of_entry(const Entry& entry) {
  return (entry.schema == "-" ? "" : entry.schema + '.') + entry.name;
}

// The facts that one entry of a dump gives about another. Both are by name_of_entry.
struct RelatedEntries {
  std::map<std::string, std::string> forced_tables;  // the start of the statement that forces row security
  std::set<std::string> owned_sequences;

  explicit RelatedEntries(const std::vector<Entry>& entries) {
    constexpr std::string_view kForce = " FORCE ROW LEVEL SECURITY;";
    for (const Entry& entry : entries) {
      if (entry.type == "SEQUENCE OWNED BY") owned_sequences.insert(name_of_entry(entry));
      if (entry.type != "TABLE") continue;
      for (const std::string& line : split_lines(entry.sql)) {
        if (line.ends_with(kForce)) forced_tables[name_of_entry(entry)] = line.substr(0, line.size() - kForce.size());
      }
    }
  }
};

// pg_dump forces row security when it creates the table. That would also hide the rows from the move, so it waits for the switch.
void defer_forced_row_security(const std::string& name, const std::string& alter_table, std::vector<Definition>& definitions) {
  definitions.back().sql.insert(0, alter_table + " NO FORCE ROW LEVEL SECURITY;\n");
  definitions.push_back({.type = "FORCED ROW SECURITY",
                         .key = "FORCED ROW SECURITY " + name,
                         .sql = alter_table + " FORCE ROW LEVEL SECURITY;",
                         .stage = Stage::kSwitch});
}

}  // namespace

Definition Definition::from_json(JsonValue value) {
  const auto text = [](JsonValue of, std::string_view name) { return std::string(of[name].text()); };
  Definition definition{.type = text(value, "type"),
                        .key = text(value, "key"),
                        .sql = text(value, "sql"),
                        .stage = static_cast<Stage>(std::clamp<std::int64_t>(value["stage"].as_int64().value_or(0), 0, 2)),
                        .object = text(value, "object"),
                        .constraint = text(value, "constraint"),
                        .root = text(value, "root"),
                        .indexed = text(value, "indexed"),
                        .is_partitioned = value["partitioned"].exists(),
                        .lacks_row_security = value["open"].exists(),
                        .has_forced_policy = value["forced"].exists(),
                        .query = text(value, "query")};
  for (const JsonValue part : value["parts"]) {
    definition.parts.push_back({.kind = text(part, "kind"),
                                .name = text(part, "name"),
                                .text = text(part, "text"),
                                .collation = text(part, "collation"),
                                .default_value = text(part, "default"),
                                .generated = text(part, "generated"),
                                .not_null = part["not_null"].exists(),
                                .has_custom_type = part["custom"].exists()});
  }
  return definition;
}

std::string Definition::to_json() const {
  std::string out;
  JsonWriter json(out);
  const auto member = [&](std::string_view name, std::string_view text) {
    if (!text.empty()) json.key(name).raw(json_of(text));
  };
  const auto flag = [&](std::string_view name, bool is_set) {
    if (is_set) json.key(name).boolean(true);
  };
  json.begin_object().key("stage").number(static_cast<int>(stage));
  member("type", type);
  member("key", key);
  member("sql", sql);
  member("object", object);
  member("constraint", constraint);
  member("root", root);
  member("indexed", indexed);
  flag("partitioned", is_partitioned);
  flag("open", lacks_row_security);
  flag("forced", has_forced_policy);
  member("query", query);
  json.key("parts").begin_array();
  for (const Part& part : parts) {
    json.begin_object().key("kind").string(part.kind);
    member("name", part.name);
    member("text", part.text);
    member("collation", part.collation);
    member("default", part.default_value);
    member("generated", part.generated);
    flag("not_null", part.not_null);
    flag("custom", part.has_custom_type);
    json.end_object();
  }
  json.end_array().end_object();
  return out;
}

const Part* Definition::part(std::string_view kind, std::string_view name) const {
  const auto found =
      std::ranges::find_if(parts, [&](const Part& each) { return each.kind == kind && (name.empty() || each.name == name); });
  return found == parts.end() ? nullptr : &*found;
}

void add_catalog_facts(Connection& sql, std::vector<Definition>& definitions) {
  ByKey by_key;
  for (Definition& definition : definitions) by_key[definition.key] = &definition;
  postgres::Pipeline queries(sql);
  for (const char* query : {kDumpedTables, kDumpedParts, kDumpedConstraints, kEarlyIndexes, kDumpedIndexes}) queries.add(query);
  const std::vector<Rows> facts = queries.run();
  for_dumped_rows(facts[0], by_key, [](Definition& table, const Rows& rows, int i) {
    table.object = rows.text(i, 1);
    table.is_partitioned = rows.flag(i, 2);
    table.root = key_in(rows, i, 3);
    table.lacks_row_security = rows.flag(i, 4);
  });
  for_dumped_rows(facts[1], by_key, [](Definition& table, const Rows& rows, int i) {
    table.parts.push_back({.kind = rows.text(i, 1),
                           .name = rows.text(i, 2),
                           .text = rows.text(i, 3),
                           .collation = rows.text(i, 4),
                           .default_value = rows.text(i, 5),
                           .generated = rows.text(i, 6),
                           .not_null = rows.flag(i, 7),
                           .has_custom_type = rows.flag(i, 8)});
  });
  for_dumped_rows(facts[2], by_key, [](Definition& constraint, const Rows& rows, int i) {
    constraint.object = rows.text(i, 1);
    constraint.constraint = rows.text(i, 2);
    constraint.is_partitioned = rows.flag(i, 3);
    constraint.root = key_in(rows, i, 4);
    constraint.query = rows.text(i, 5);
    constraint.has_forced_policy = rows.flag(i, 6);
    constraint.parent = static_cast<Oid>(rows.number(i, 7));
  });
  for_dumped_rows(facts[3], by_key, [](Definition& index, const Rows&, int) { index.stage = Stage::kTables; });
  for_dumped_rows(facts[4], by_key, [](Definition& index, const Rows& rows, int i) {
    index.indexed = rows.text(i, 1);
    index.is_partitioned = rows.flag(i, 2);
  });
}

std::vector<Definition> read_definitions(Connection& sql, const Context& context, std::vector<std::string> excluded) {
  const Rows own = sql.query(
      fmt::format("SELECT set_config('search_path', '', false);"
                  "SELECT nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r' AND {}",
                  kIsSinksTable));
  for (int i = 0; i < own.size(); ++i) excluded.push_back(sql::quote(own.view(i, 0)) + '.' + sql::quote(own.view(i, 1)));
  std::vector<Definition> definitions;

  std::map<std::string, int> uses;
  Stage stage = Stage::kTables;
  const std::vector<Entry> entries = parse_dump(current_dump(sql, context, excluded));
  const RelatedEntries related(entries);
  for (const Entry& entry : entries) {
    if (is_sources_own(entry)) continue;
    const std::string name = name_of_entry(entry);
    std::string key = entry.type + ' ' + name;
    // Operators and default privileges can share a name.
    if (const int count = ++uses[key]; count > 1) key += fmt::format(" ({})", count);
    stage = stage_of(entry, stage);
    if (!entry.sql.empty()) definitions.push_back({.type = entry.type, .key = key, .sql = entry.sql, .stage = stage});
    if (entry.type == "ROW SECURITY" && related.forced_tables.contains(name))
      defer_forced_row_security(name, related.forced_tables.at(name), definitions);
    // The sequence of a column has its table's owner, and the server refuses to give it another.
    const bool follows_table = entry.type == "SEQUENCE" && related.owned_sequences.contains(name);
    if (!entry.owner_sql.empty() && !follows_table)
      definitions.push_back({.type = "OWNER", .key = "OWNER of " + key, .sql = entry.owner_sql, .stage = Stage::kSwitch});
  }

  add_catalog_facts(sql, definitions);
  return definitions;
}

}  // namespace sluice::pg_dump
