// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/json_writer.hpp>
#include "connectors/lib/cutover/schema.hpp"
#include "connectors/lib/pg_dump/actions.hpp"
#include "connectors/lib/pg_dump/definition.hpp"
#include "connectors/lib/pg_dump/dump_program.hpp"
#include "connectors/lib/pg_dump/large_objects.hpp"

namespace sluice::pg_dump {
namespace {

using cutover::json_of, cutover::Note;
using postgres::Connection, postgres::Rows, postgres::string_literal;

// The result becomes a part of the sink's arguments, which may have 1 MiB.
constexpr std::size_t kPageBytesMax = 1'000'000;
constexpr int kSequencesPerQuery = 200;

constexpr const char* kUncapturedTables = R"(
    SELECT nspname, relname, relispartition FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relkind IN ('r', 'p') AND relpersistence <> 't' AND c.oid >= 16384 AND nspname <> 'information_schema' AND NOT {}
      AND coalesce(pg_partition_root(c.oid), c.oid) <> ALL ($1::oid[]) AND c.oid <> ALL ($1::oid[])
      AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')
    ORDER BY 1, 2)";

constexpr const char* kUndumpedObjects = R"(
    SELECT 'A subscription would receive its changes twice', subname::text FROM pg_subscription
      WHERE subdbid = (SELECT oid FROM pg_database WHERE datname = current_database())
    UNION ALL SELECT 'The target has its own tablespaces', spcname FROM pg_tablespace t
      WHERE oid >= 16384 AND EXISTS (SELECT FROM pg_class WHERE reltablespace = t.oid)
    UNION ALL SELECT 'The owners, privileges and comments of large objects are not copied', count(*) || ' large objects'
      FROM pg_largeobject_metadata m
      WHERE lomacl IS NOT NULL OR lomowner <> (SELECT oid FROM pg_roles WHERE rolname = current_user)
        OR EXISTS (SELECT FROM pg_description WHERE classoid = 'pg_largeobject'::regclass AND objoid = m.oid)
      HAVING count(*) > 0)";

constexpr const char* kAllSequences = R"(
    SELECT translate(nspname || '.' || relname, E'\n\r', '  '), c.oid::regclass, has_sequence_privilege(c.oid, 'SELECT'), seqincrement > 0
    FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid JOIN pg_namespace n ON n.oid = relnamespace ORDER BY 1)";

// The rows that users have added to an extension's tables, such as spatial_ref_sys.
constexpr const char* kExtensionTables = R"(
    SELECT c.oid::regclass, condition FROM pg_extension, unnest(extconfig, extcondition) u(id, condition) JOIN pg_class c ON c.oid = id
    WHERE relkind = 'r' AND c.oid <> ALL ($1::oid[]) AND has_table_privilege(c.oid, 'SELECT') ORDER BY extname, c.oid)";

// A sequence never goes back.
void add_sequence_values(Connection& sql, std::vector<Definition>& definitions, std::vector<Note>& notes) {
  std::set<std::string> keys;
  for (const Definition& definition : definitions) keys.insert(definition.key);
  const Rows sequences = sql.query(kAllSequences);
  for (int first = 0; first < sequences.size(); first += kSequencesPerQuery) {
    std::string query;
    for (int i = first; i < std::min(sequences.size(), first + kSequencesPerQuery); ++i) {
      if (!keys.contains("SEQUENCE " + sequences.text(i, 0))) continue;
      if (sequences.flag(i, 2)) {
        sql::append_item(query, fmt::format("SELECT {}, last_value, is_called FROM {}", i, sequences.view(i, 1)), " UNION ALL ");
      } else {
        notes.push_back(
            {"The source's user may not read the sequence, so the target continues after its column's last value", sequences.text(i, 1)});
      }
    }
    const Rows values = query.empty() ? Rows() : sql.query(query);
    for (int row = 0; values && row < values.size(); ++row) {
      const auto i = static_cast<int>(values.number(row, 0));
      definitions.push_back(
          {.type = "SEQUENCE SET",
           .key = "SEQUENCE SET " + sequences.text(i, 0),
           .sql = fmt::format("SELECT setval({}, {}, {});", string_literal(sequences.view(i, 1)), values.view(row, 1), values.flag(row, 2)),
           .stage = Stage::kSwitch,
           .object = sequences.text(i, 1),
           .query = fmt::format("SELECT FROM {0} WHERE last_value {1} {2} OR (last_value = {2} AND {3} AND NOT is_called)",
                                sequences.view(i, 1), sequences.flag(i, 3) ? '<' : '>', values.view(row, 1), values.flag(row, 2))});
    }
  }
}

void add_extension_rows(Connection& sql, const std::string& captured, std::vector<Definition>& definitions) {
  const Rows tables = sql.query(kExtensionTables, {captured});
  for (int i = 0; i < tables.size(); ++i) {
    const std::string table = tables.text(i, 0);
    const Rows rows = sql.query(fmt::format("SELECT array_agg(t)::text FROM (SELECT * FROM {} {}) t", table, tables.view(i, 1)));
    if (rows.is_null(0, 0)) continue;
    const std::string missing = fmt::format("FROM unnest({}::{}[]) n WHERE n::text NOT IN (SELECT t::text FROM {} t)",
                                            string_literal(rows.view(0, 0)), table, table);
    definitions.push_back({.type = "EXTENSION ROWS",
                           .key = "ROWS of " + table,
                           .sql = fmt::format("INSERT INTO {} SELECT n.* {};", table, missing),
                           .stage = Stage::kTables,
                           .query = "SELECT " + missing});
  }
}

// A new owner may take the right to create objects. pg_dump's grants assume that owner, and an event trigger would fire on all of these.
// Forced row security would keep a materialized view from being refreshed.
int late_rank(const Definition& definition) {
  for (const char* prefix : {"EVENT TRIGGER ", "COMMENT EVENT TRIGGER ", "OWNER of EVENT TRIGGER "}) {
    if (definition.key.starts_with(prefix)) return 3;
  }
  return definition.type.ends_with("ACL") ? 2 : definition.type == "OWNER" ? 1 : definition.type == "FORCED ROW SECURITY" ? 0 : -1;
}

std::string definitions_page(Connection& sql, const Context& context, const SourceFacts& source, std::string_view stage, std::size_t skip) {
  std::vector<Note> notes;
  std::vector<std::string> excluded;
  const std::string captured = fmt::format("{{{}}}", fmt::join(source.tables, ","));
  const Rows others = sql.query(fmt::format(kUncapturedTables, kIsSinksTable), {captured});
  for (int i = 0; i < others.size(); ++i) {
    excluded.push_back(sql::quote(others.view(i, 0)) + '.' + sql::quote(others.view(i, 1)));
    if (!others.flag(i, 2)) notes.push_back({"The table is not selected", others.text(i, 0) + '.' + others.text(i, 1)});
  }
  std::vector<Definition> definitions = read_definitions(sql, context, excluded);
  // A user mapping can hold a password, and the statements are printed.
  std::erase_if(definitions, [&](const Definition& definition) {
    if (definition.type == "USER MAPPING") notes.push_back({"A user mapping may hold a password", definition.key});
    return definition.type == "USER MAPPING";
  });
  // The rows that refer to a table that is still empty are no orphans.
  for (Definition& definition : definitions) {
    if (source.deferred.contains(definition.parent)) definition.query.clear();
  }
  if (stage != "compare") add_extension_rows(sql, captured, definitions);
  if (stage == "switch") add_sequence_values(sql, definitions, notes);
  std::multimap<int, Definition> ranked;
  for (Definition& definition : std::exchange(definitions, {})) {
    const int rank = late_rank(definition);
    ranked.emplace(rank, std::move(definition));
  }
  for (auto& [rank, definition] : ranked) definitions.push_back(std::move(definition));
  const Rows undumped = sql.query(kUndumpedObjects);
  for (int i = 0; i < undumped.size(); ++i) notes.push_back({undumped.text(i, 0), undumped.text(i, 1)});
  std::string page;
  JsonWriter json(page);
  json.begin_object().key("is_partial").boolean(!excluded.empty()).key("database").raw(sql.query(kDatabaseFacts).view(0, 0));
  json.key("notes").raw(skip == 0 ? json_of(notes) : "[]");
  const std::size_t facts_bytes = page.size() - 1;
  json.key("definitions").begin_array();
  const std::size_t list_start = page.size();
  std::size_t next = skip;
  for (; next < definitions.size(); ++next) {
    const std::string item = definitions[next].to_json();
    if (facts_bytes + (page.size() - list_start) + item.size() <= kPageBytesMax) {
      json.raw(item);
    } else if (next == skip) {
      compare::reject_request(fmt::format("the definition of {} exceeds 1 MB", definitions[next].key));
    } else {
      break;
    }
  }
  json.end_array().key("next");
  (next < definitions.size() ? json.number(next) : json.null()).end_object();
  return page;
}

std::string text_response(std::string_view name, std::string_view text) {
  std::string response;
  JsonWriter(response).begin_object().key(name).raw(json_of(text)).end_object();
  return response;
}

// The server may still be closing the connector's session.
void drop_slot_and_publication(Connection& sql, const Context& context, const SourceFacts& source) {
  constexpr int kAttempts = 100;
  constexpr std::uint64_t kPauseNs = 100'000'000;
  constexpr const char* kOwnSlot = "FROM pg_replication_slots WHERE slot_name = $1 AND database = current_database()";
  for (int i = 0; i < kAttempts && !sql.query(fmt::format("SELECT {} AND active", kOwnSlot), {source.slot}).empty(); ++i)
    context.wait_until_ns(context.monotonic_ns() + kPauseNs);
  sql.query(fmt::format("SELECT pg_drop_replication_slot(slot_name) {}", kOwnSlot), {source.slot});
  // A publication of another name is the user's own.
  if (source.publication == source.slot) sql.query("DROP PUBLICATION IF EXISTS " + sql::quote(source.publication));
}

}  // namespace

std::string move_from(Connection& sql, const Context& context, const ActionRequest& request, const SourceFacts& source) {
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  const std::string stage = compare::text_argument(arguments["stage"], "stage");
  if (stage == "release") {
    if (!source.slot.empty()) drop_slot_and_publication(sql, context, source);
    return "{}";
  }
  if (!source.obstacle.empty()) return text_response("obstacle", source.obstacle);
  if (stage == "probe") return text_response("program", find_program(sql, context));
  sql.set_up(postgres::Workload::kAction);
  if (stage == "large_objects") return read_large_objects(sql, arguments["next"]);
  const std::int64_t skip = std::max<std::int64_t>(arguments["next"].as_int64().value_or(0), 0);
  return definitions_page(sql, context, source, stage, static_cast<std::size_t>(skip));
}

}  // namespace sluice::pg_dump
