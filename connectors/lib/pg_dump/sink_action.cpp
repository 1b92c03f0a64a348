// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <span>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include "connectors/lib/pg_dump/actions.hpp"
#include "connectors/lib/pg_dump/dump_program.hpp"
#include "connectors/lib/pg_dump/large_objects.hpp"
#include "connectors/lib/pg_dump/named_tables.hpp"
#include "connectors/lib/pg_dump/recorded_schema.hpp"
#include "connectors/lib/pg_dump/restore.hpp"
#include "connectors/lib/postgres/pipeline.hpp"

namespace sluice::pg_dump {
namespace {

using postgres::Connection, postgres::Rows, postgres::SqlError;

constexpr Duration kRehearsalPageTime{60'000};
constexpr std::int64_t kRehearsedTogetherMax = 50;  // definitions between two looks at that limit
constexpr std::int64_t kMoveJobsMax = 16;

// The tables that this sink has written. {} is the schema of its bookkeeping.
constexpr const char* kMirroredTables = R"(
    SELECT c.oid FROM {}.sluice_tables JOIN (pg_class c JOIN pg_namespace n ON n.oid = relnamespace) ON target = nspname || '.' || relname
    WHERE connector = $1 AND relkind IN ('r', 'p'))";

// One row for each integer column of those tables that takes its values from a sequence.
constexpr const char* kColumnSequences = R"(
    SELECT DISTINCT sequence::regclass, format(
      'SELECT setval(%1$L, found) FROM (SELECT %2$s(%3$I)::bigint AS found FROM %4$s) t, %1$s '
      'WHERE found BETWEEN %6$s AND %7$s AND (found %5$s last_value OR (found = last_value AND NOT is_called))',
      sequence::regclass, CASE WHEN seqincrement > 0 THEN 'max' ELSE 'min' END, attname, attrelid::regclass,
      CASE WHEN seqincrement > 0 THEN '>' ELSE '<' END, seqmin, seqmax)
    FROM (SELECT adrelid AS owner, adnum AS number, refobjid AS sequence FROM pg_attrdef a JOIN pg_depend ON objid = a.oid
          WHERE classid = 'pg_attrdef'::regclass AND refclassid = 'pg_class'::regclass
            AND pg_get_expr(adbin, adrelid) = format('nextval(%L::regclass)', refobjid::regclass)
          UNION SELECT refobjid, refobjsubid, objid FROM pg_depend
          WHERE classid = 'pg_class'::regclass AND refclassid = 'pg_class'::regclass AND deptype = 'i') used
      JOIN pg_sequence ON seqrelid = sequence JOIN pg_attribute ON attrelid = owner AND attnum = number JOIN pg_type y ON y.oid = atttypid
    WHERE typcategory = 'N' AND owner IN ({}))";

// A validation locks out only other validations of its table. A partitioned table has several statements, which lock more.
Script validation_script(const std::string& statements) {
  constexpr std::string_view kAlter = "ALTER TABLE ";
  const std::size_t end = statements.find(" VALIDATE CONSTRAINT ");
  if (!statements.starts_with(kAlter) || end == std::string::npos || statements.find('\n') != std::string::npos) return {.sql = statements};
  const std::string table = statements.substr(kAlter.size(), end - kAlter.size());
  return {.sql = statements, .phase = "validate", .lane = table, .table = table};
}

// Runs one stage of the action.
class MoveTarget {
 public:
  MoveTarget(Connection& sql, const Context& context, const SinkFacts& sink, JsonValue arguments)
      : sql_(sql),
        context_(context),
        sink_(sink),
        arguments_(arguments),
        source_(arguments["sluice_relayed"]),
        records_(sql),
        runner_(sql, std::bind_front(&MoveTarget::connect_again, this, sql.same_server()),
                static_cast<std::size_t>(std::clamp<std::int64_t>(arguments["jobs"].as_int64().value_or(1), 1, kMoveJobsMax))) {
    source_["next"].append_json(next_);
  }

  std::string run() {
    const std::string stage = compare::text_argument(arguments_["stage"], "stage");
    // The lock is the cut-over's. It outlasts a cancelled action whose statement is still running, on any of its connections.
    const std::string lock =
        fmt::format("SELECT pg_advisory_lock({0}); SELECT pg_advisory_lock_shared({0}); SELECT pg_advisory_unlock({0});", lock_key());
    // check_function_bodies is pg_dump's own setting.
    sql_.query(fmt::format("{}{}SET check_function_bodies = false; {}", flag("apply") ? lock : "",
                           session_setup(postgres::Workload::kAction, PQserverVersion(sql_.get())), kRaiseIndexMemory));
    silence_event_triggers(sql_);
    if (stage == "writes") return sink_.obstacle.empty() ? count_writes(sql_, arguments_["tables"]) : "{}";
    if (stage == "sequences") {
      advance_column_sequences();
    } else if (stage == "validate") {
      validate_foreign_keys();
    } else if (stage == "analyze") {
      if (sink_.obstacle.empty()) analyze_tables(sql_, arguments_["tables"]);
    } else if (stage == "drop") {
      drop_created_tables(sql_, arguments_["tables"], records_.table());
    } else if (stage == "dump") {
      static_cast<void>(dump_target());
    } else if (stage == "release") {
      records_.drop();
    } else {
      run_with_source(stage);
    }
    return result_.json(next_);
  }

 private:
  [[nodiscard]] bool flag(std::string_view name) const { return arguments_[name].as_bool().value_or(false); }

  [[nodiscard]] std::string lock_key() const {
    return fmt::format("hashtext('sluice_cutover ' || {})", postgres::string_literal(context_.connector_key()));
  }

  // The session keeps the server's own limit on the memory of an index build, so that `jobs` does not multiply the raised one.
  [[nodiscard]] std::unique_ptr<Connection> connect_again(const Connection::Options& server, const std::stop_token& stop) const {
    auto sql = std::make_unique<Connection>(*sink_.server, context_, postgres::Workload::kAction, Connection::Kind::kSql, server, stop);
    silence_event_triggers(*sql);
    if (!sql->query(fmt::format("SELECT pg_try_advisory_lock_shared({}), set_config('search_path', '', false)", lock_key())).flag(0, 0))
      sql.reset();
    return sql;
  }

  [[nodiscard]] std::vector<Definition> dump_target() {
    std::vector<std::string> excluded;
    if (const Rows offsets =
            sql_.query("SELECT relnamespace::regnamespace FROM pg_class WHERE oid = to_regclass($1)", {sql::quote(sink_.offsets_table)});
        !offsets.empty())
      excluded.push_back(offsets.text(0, 0) + '.' + sql::quote(sink_.offsets_table));
    return read_definitions(sql_, context_, excluded);
  }

  void run_with_source(const std::string& stage) {
    if (!source_.exists()) compare::reject_request(fmt::format("the stage `{}` needs a source's key in `sluice_relay`", stage));
    const std::string obstacle = sink_.obstacle.empty() ? std::string(source_["obstacle"].text()) : sink_.obstacle;
    if (stage == "probe")
      return obstacle.empty() ? static_cast<void>(find_program(sql_, context_)) : result_.add_name("obstacles", obstacle);
    if (!obstacle.empty()) compare::reject_request(obstacle);
    if (stage == "large_objects") return copy_large_objects();
    for (const JsonValue item : source_["definitions"]) definitions_.push_back(Definition::from_json(item));
    const std::map<std::string, std::string> created = records_.read("created");
    const bool is_whole = source_["next"].is_null() && !arguments_["next"].exists();
    std::optional<std::vector<Definition>> recorded =
        flag("is_new") && is_whole ? recorded_schema(sql_, definitions_, created) : std::nullopt;
    SchemaDiff diff(recorded ? *std::move(recorded) : dump_target(), created);
    if (stage == "compare") return compare_schemas(diff);
    if (stage == "tables") return restore(diff, Stage::kTables);
    if (stage == "indexes") return restore(diff, Stage::kIndexes);
    if (stage == "switch") return restore(diff, Stage::kSwitch);
    compare::reject_request(fmt::format("`{}` is not a stage of a move", stage));
  }

  // The application may have changed the objects since an earlier run of the same cut-over.
  void copy_large_objects() {
    const bool was_done = !records_.read("done").empty();
    if (was_done && flag("repeats")) {
      next_ = "null";
      return;
    }
    if (was_done) sql_.query(records_.erase("done", "large_objects"));
    write_large_objects(sql_, records_, source_["pieces"]);
    if (source_["next"].is_null()) sql_.query(records_.set("done", "large_objects", ""));
  }

  void restore(SchemaDiff& diff, Stage stage) {
    if (flag("refresh_again") && flag("apply") && !arguments_["next"].exists()) {
      for (const auto& [view, unused] : records_.read("refreshed")) sql_.query(records_.erase("refreshed", view));
    }
    Restore restore(sql_, runner_, records_, diff,
                    {.stage = stage,
                     .applies = flag("apply"),
                     .rehearses = flag("rehearse"),
                     .defers_validation = flag("defer_validation"),
                     .is_partial = source_["is_partial"].as_bool().value_or(false) || flag("has_left_out")},
                    result_);
    bool must_analyze = flag("analyze") && flag("apply");
    std::int64_t position = arguments_["next"].as_int64().value_or(0);
    const std::uint64_t deadline = postgres::deadline_after(context_, kRehearsalPageTime);
    if (stage == Stage::kTables && flag("apply"))
      sql_.query(records_.set("sink", context_.connector_key(), "") +
                 fmt::format("DELETE FROM {} WHERE kind = 'refreshed'", records_.table()));
    if (stage == Stage::kSwitch) add_source_notes();
    for (std::span<const Definition> rest = definitions_; !rest.empty(); rest = rest.subspan(1), ++position) {
      if (flag("rehearse") && position % kRehearsedTogetherMax == 0) restore.flush();
      if (flag("rehearse") && context_.monotonic_ns() >= deadline) {
        next_ = std::to_string(position);
        break;
      }
      // The query of a materialized view needs statistics.
      if (rest.front().type == "MATERIALIZED VIEW DATA" && std::exchange(must_analyze, false)) {
        restore.flush();
        analyze();
      }
      restore.add(rest);
    }
    restore.flush();
    if (must_analyze && source_["next"].is_null()) analyze();
  }

  void add_source_notes() {
    for (const JsonValue note : source_["notes"]) result_.add_note(std::string(note["reason"].text()), std::string(note["object"].text()));
  }

  // `unmatched` lists the target's objects that this page of the source's lacks.
  void compare_schemas(const SchemaDiff& diff) {
    std::set<std::string> keys;
    for (const Definition& definition : definitions_) {
      keys.insert(definition.key);
      if (diff.is_equal(definition)) continue;
      if (diff.find(definition.key) != nullptr) {
        result_.add_note("The target's definition differs", fmt::format("{}: {}", definition.key, diff.difference(definition)));
      } else if (definition.type != "OWNER") {
        result_.add_note("The target lacks it", definition.key);
      }
    }
    for (const auto& [key, definition] : diff.target()) {
      if (!keys.contains(key) && definition.type != "OWNER") result_.add_name("unmatched", key);
    }
    if (arguments_["next"].as_int64().value_or(0) > 0) return;
    JsonDocument document;
    const std::vector<std::string> own = compare::texts_argument(document.parse(sql_.query(kDatabaseFacts).view(0, 0)), "facts");
    for (const JsonValue fact : source_["database"]) {
      // The value of a setting can be a secret.
      if (std::ranges::count(own, fact.text()) == 0)
        result_.add_note("The target database has another setting", std::string(fact.text().substr(0, fact.text().find('='))));
    }
  }

  [[nodiscard]] Rows query_mirrored(std::string_view pattern) {
    if (sql_.query("SELECT to_regclass($1)", {records_.schema() + ".sluice_tables"}).is_null(0, 0)) return sql_.query("SELECT WHERE false");
    return sql_.query(fmt::format(fmt::runtime(pattern), fmt::format(kMirroredTables, records_.schema())),
                      {std::string(context_.connector_key())});
  }

  void execute(std::string_view object, const std::string& statement) {
    try {
      sql_.query(statement);
      result_.add_statement(object, statement, "done");
    } catch (const SqlError& error) {
      result_.add_statement(object, statement, "failed", error.what());
    }
  }

  void analyze() {
    const Rows tables = query_mirrored("SELECT string_agg(oid::regclass::text, ', ') FROM ({}) t HAVING count(*) > 0");
    if (!tables.empty()) execute("statistics", "ANALYZE " + tables.text(0, 0));
  }

  // Moves each sequence past its column's values, unless `except` says that it has the source's value.
  void advance_column_sequences() {
    const std::vector<std::string> known = compare::texts_argument(arguments_["except"], "except");
    sql_.enqueue("SELECT set_config('search_path', '', false)");
    const Rows columns = query_mirrored(kColumnSequences);
    postgres::Pipeline pipeline(sql_);
    std::map<int, std::size_t> places;
    for (int i = 0; i < columns.size(); ++i) {
      if (std::ranges::count(known, columns.view(i, 0)) == 0) places[i] = pipeline.add(columns.text(i, 1));
    }
    const std::vector<Rows> results = pipeline.run_each();
    for (const auto& [i, place] : places) {
      try {
        results[place].check();
        if (const Rows& set = results[place]; !set.empty())
          result_.add_statement(columns.view(i, 0),
                                fmt::format("SELECT setval({}, {})", sql::quote(columns.view(i, 0), '\''), set.view(0, 0)), "done");
      } catch (const SqlError& error) {
        if (error.sqlstate() != "42501") throw;
        result_.add_note("The user may not set the sequence; its owner must advance it with setval", columns.text(i, 0));
      }
    }
  }

  void validate_foreign_keys() {
    sql_.query("SELECT set_config('search_path', '', false)");
    // In this order, a comment follows its key.
    const std::map<std::string, std::string> pending = records_.read("unvalidated");
    std::vector<Script> scripts;
    for (auto it = pending.rbegin(); it != pending.rend(); ++it) {
      scripts.push_back(validation_script(it->second));
      scripts.back().sql += records_.erase("unvalidated", it->first);
    }
    if (flag("apply")) runner_.run(scripts);
    auto record = pending.rbegin();
    for (const Script& script : scripts) {
      const auto& [key, statements] = *record++;
      result_.add_statement(key, statements,
                            script.error    ? "failed"
                            : flag("apply") ? "done"
                                            : "planned",
                            script.error ? script.error->what() : "");
    }
  }

  Connection& sql_;
  const Context& context_;
  const SinkFacts& sink_;
  const JsonValue arguments_;
  const JsonValue source_;
  MoveRecords records_;
  ScriptRunner runner_;
  std::vector<Definition> definitions_;  // this page of the source's
  StageResult result_;
  std::string next_;  // JSON: where the following call continues
};

}  // namespace

void silence_event_triggers(Connection& sql) {
  try {
    sql.query("SELECT set_config('session_replication_role', 'replica', false) FROM pg_event_trigger LIMIT 1");
  } catch (const SqlError& error) {
    if (error.sqlstate() != "42501") throw;
  }
}

std::string move_into(Connection& sql, const Context& context, const ActionRequest& request, const SinkFacts& sink) {
  JsonDocument document;
  return MoveTarget(sql, context, sink, document.parse(request.arguments)).run();
}

}  // namespace sluice::pg_dump
