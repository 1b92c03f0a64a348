// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/modules/mirror/commands/remote_schema.hpp"
#include "runtime/modules/mirror/commands/survey.hpp"
#include "runtime/modules/mirror/commands/type_rule.hpp"
#include "runtime/modules/mirror/commands/verify.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

// The source counts as quiet if it has no change for at least this long.
constexpr std::chrono::seconds kQuietSourceTime{1};

// Keeps the line breaks.
std::string printable_sql(std::string_view sql) {
  std::string text;
  for (std::size_t start = 0; start <= sql.size();) {
    const std::size_t end = std::min(sql.find('\n', start), sql.size());
    text += (start == 0 ? "" : "\n") + clean_text(sql.substr(start, end - start), SIZE_MAX / 2);
    start = end + 1;
  }
  return text;
}

// The sums of the offsets over the partitions that the sink reads.
struct SinkPosition {
  std::uint64_t end = 0;
  std::uint64_t unapplied = 0;
};

class Cutover {
 public:
  Cutover(const Console& console, const Remote& remote, const RemoteMirror& mirror, const CutoverOptions& options)
      : console_(console), remote_(remote), mirror_(mirror), options_(options), sink_(mirror.options().sink) {}

  Result<ExitCode> run(const std::vector<TypeRule>& rules) {
    SLUICE_TRY(tables_, mirror_.tables());
    SLUICE_TRY(const auto status, call_for_job("status"));
    retired_ = value_field(status, "retired") == true;
    if (value_field(status, "busy") == true) await_statement_notice();
    SLUICE_CHECK(await_idle_target());
    SLUICE_CHECK(wait_and_verify());
    SLUICE_TRY(schemas_, describe_tables(mirror_, tables_));
    SLUICE_CHECK(apply_type_rules(rules, schemas_));
    if (options_.defer_foreign_keys) defer_foreign_keys(schemas_);
    SLUICE_CHECK(plan());
    if (!retired_) SLUICE_CHECK(require_quiet_source());
    const bool applies = options_.confirmed && problems_.empty();
    if (applies) SLUICE_CHECK(retire_sink());
    if (planned_count() > 0) print(fmt::format("\n{};\n", printable(raw_field(status, "session"))));
    for (Stage& stage : stages_) {
      if (applies) SLUICE_CHECK(apply(stage));
      report(stage);
    }
    if (retired_) SLUICE_CHECK(find_late_changes());
    return finish(applies);
  }

 private:
  // One call of the sink's action.
  struct Stage {
    TableSchema* schema;
    std::string_view name;
    json::array statements = {};
  };

  void print(const std::string& text) const {
    if (console_.json()) return;
    console_.print(text);
    std::ignore = flush_output();  // the command checks it again at its end
  }

  void add_problem(std::string text, std::string hint) { problems_.push_back(json::object{{"text", text}, {"hint", hint}}); }
  void await_statement_notice() const { console_.warn("Waiting for a statement that is still running on the target."); }

  [[nodiscard]] std::size_t planned_count() const {
    std::size_t count = 0;
    for (const Stage& stage : stages_) count += stage.statements.size();
    return count;
  }

  // Any mirrored table shows the sink which job is meant.
  [[nodiscard]] Result<json::value> call_for_job(std::string_view stage) const {
    json::object arguments = tables_.front().arguments();
    arguments["stage"] = stage;
    arguments["apply"] = stage == "retire";
    return mirror_.act(mirror::Side::kTarget, "cutover", arguments);
  }

  [[nodiscard]] Result<void> await_idle_target() const {
    while (true) {
      SLUICE_TRY(const auto status, call_for_job("status"));
      if (value_field(status, "busy") != true) return {};
      SLUICE_CHECK(mirror_.pause_until(std::chrono::steady_clock::now() + std::chrono::seconds(1)));
    }
  }

  // Asks the log, because the end offsets in a sink's status may be old.
  [[nodiscard]] Result<SinkPosition> sink_position() const {
    SLUICE_TRY(const auto sink, remote_.get(connector_target(sink_)));
    SLUICE_TRY(const auto listed, remote_.get("/api/v1/topics"));
    std::map<std::pair<std::string, std::uint64_t>, std::uint64_t> committed;
    for (const json::value& row : array_field(sink, "partitions")) {
      committed[{raw_field(row, "topic"), number_or_zero(row, "partition")}] = number_or_zero(row, "committed_next");
    }
    SinkPosition position;
    for (const json::value& topic : array_field(listed, "topics")) {
      for (const json::value& partition : array_field(topic, "partitions")) {
        const auto found = committed.find({raw_field(topic, "name"), number_or_zero(partition, "partition")});
        if (found == committed.end()) continue;
        const std::uint64_t end = number_or_zero(partition, "next_offset");
        position.end += end;
        position.unapplied += end - std::min(end, found->second);
      }
    }
    return position;
  }

  // The part of a verification that reads no rows.
  Result<void> check_source() {
    SLUICE_TRY(const std::optional<StaleReplica> stale, await_replica(mirror_));
    SLUICE_TRY(const Survey survey, survey_source(mirror_));
    if (stale) add_problem(stale->problem.text, stale->problem.hint);
    for (const MirrorProblem& problem : survey.problems) add_problem(problem.text, problem.hint);
    for (const MirroredTable& table : survey.tables) {
      if (table.problem) add_problem(fmt::format("{}: {}", table.label(), table.problem->text), table.problem->hint);
    }
    return {};
  }

  // After a cut-over the target has the application's writes, so a comparison would fail.
  Result<void> wait_and_verify() {
    if (retired_) {
      print(fmt::format("Connector {} was cut over earlier, so the rows are not compared again.\n", sink_));
      return {};
    }
    if (options_.skip_verify) SLUICE_CHECK(check_source());
    for (const MirroredTable& table : tables_) {
      if (auto caught_up = mirror_.catch_up(table, RemoteMirror::Snapshots::kAwait); !caught_up) {
        return fail(std::move(caught_up).error().with("table", table.label()));
      }
    }
    SLUICE_TRY(start_, sink_position());
    quiet_until_ = std::chrono::steady_clock::now() + kQuietSourceTime;
    if (!options_.skip_verify) {
      SLUICE_TRY(Verification verification, verify_mirror(console_, mirror_, mirror_.options()));
      print(verification.summary);
      verification_ = std::move(verification.json);
      if (!verification.equal) {
        add_problem("the target is not known to equal the source", "Run `sluice mirror verify` with `--repair`, or pass `--skip-verify`.");
      }
    }
    SLUICE_TRY(tables_, mirror_.tables());
    return {};
  }

  Result<void> require_quiet_source() {
    SLUICE_CHECK(mirror_.pause_until(quiet_until_));
    SLUICE_CHECK(mirror_.catch_up(tables_.front(), RemoteMirror::Snapshots::kAwait));
    SLUICE_TRY(const SinkPosition now, sink_position());
    if (now.end > start_->end) {
      add_problem(fmt::format("the source is still being written: {} events arrived during this command", now.end - start_->end),
                  "Stop the application's writes, and run the command again.");
    }
    return {};
  }

  // The wait ends early if the paused sink is behind, and the offsets then show that.
  Result<void> find_late_changes() {
    const Result<void> caught_up = mirror_.catch_up(tables_.front(), RemoteMirror::Snapshots::kAwait);
    if (!caught_up && !caught_up.error().is(mirror::Errc::kNotReady)) return caught_up;
    SLUICE_TRY(const SinkPosition now, sink_position());
    if (now.unapplied > 0) {
      add_problem(fmt::format("the source was written after the cut-over: the target lacks {} events", now.unapplied),
                  "Find the writer, and apply its changes to the target by hand. `sluice consume` shows them.");
    } else if (start_ && now.end > start_->end) {
      add_problem("the source was written during the cut-over: the target has the changes, but its sequences may be behind",
                  "Find the writer, and run the command again.");
    }
    return {};
  }

  Result<json::value> call(const Stage& stage, bool apply) const {
    auto result = mirror_.act(mirror::Side::kTarget, "cutover", stage.schema->arguments(stage.name, apply));
    if (!result) return fail(std::move(result).error().with("table", stage.schema->table.label()));
    return result;
  }

  // A foreign key needs the types and indexes of both tables, so all foreign keys come last.
  Result<void> plan() {
    for (const std::string_view name : {"table", "foreign_keys"}) {
      for (TableSchema& schema : schemas_) {
        if (name == "foreign_keys" && array_field(schema.description, "foreign_keys").empty()) continue;
        Stage& stage = stages_.emplace_back(Stage{.schema = &schema, .name = name});
        SLUICE_TRY(const auto planned, call(stage, false));
        stage.statements = array_field(planned, "statements");
        schema.decide(value_field(planned, "conversions"));
        for (const json::value& note : array_field(planned, "notes")) add_note(note, schema.table.label());
        for (const json::value& note : array_field(planned, "database_notes")) add_note(note, "");
      }
    }
    return {};
  }

  void add_note(const json::value& note, const std::string& table) {
    notes_.push_back(json::object{{"table", table}, {"object", raw_field(note, "object")}, {"reason", raw_field(note, "reason")}});
  }

  // The pause keeps the sink quiet. The mark in the target keeps it out even if someone resumes it.
  Result<void> retire_sink() {
    SLUICE_TRY(const auto sink, remote_.get(connector_target(sink_)));
    if (!retired_) SLUICE_CHECK(call_for_job("retire"));
    retired_ = true;
    if (raw_field(sink, "state") == "paused") return {};
    const auto paused = remote_.post(connector_target(sink_) + "/pause", json::object());
    if (!paused) console_.warn(fmt::format("Connector {} can no longer write, but was not paused: {}", sink_, paused.error().message()));
    return {};
  }

  // An action ends after 300 s, but the server finishes its statement. A new plan then shows whether that succeeded.
  Result<void> apply(Stage& stage) {
    for (std::size_t left = stage.statements.size(); left > 0;) {
      auto applied = call(stage, true);
      if (applied) {
        merge_results(stage, array_field(*applied, "statements"));
        return {};
      }
      if (!applied.error().is(http::Errc::kRemoteUnavailable)) return fail(std::move(applied).error());
      await_statement_notice();
      SLUICE_CHECK(await_idle_target());
      SLUICE_TRY(const auto planned, call(stage, false));
      const std::size_t before = std::exchange(left, array_field(planned, "statements").size());
      if (left >= before) return fail(std::move(applied).error());
    }
    merge_results(stage, {});
    return {};
  }

  // `results` has the statements that the last call ran. If an earlier call timed out, that one ran the first statements of the plan.
  static void merge_results(Stage& stage, const json::array& results) {
    json::array merged;
    for (std::size_t i = 0; i + results.size() < stage.statements.size(); ++i) {
      const std::string sql = raw_field(stage.statements[i], "sql");
      if (std::ranges::any_of(results, [&](const json::value& result) { return raw_field(result, "sql") == sql; })) continue;
      merged.push_back(json::object{{"sql", sql}, {"result", "done"}, {"problem", ""}});
    }
    merged.insert(merged.end(), results.begin(), results.end());
    stage.statements = std::move(merged);
  }

  void report(const Stage& stage) {
    for (const json::value& statement : stage.statements) {
      const std::string table = stage.schema->table.label();
      const std::string problem = raw_field(statement, "problem");
      const bool failed = raw_field(statement, "result") == "failed";
      print(printable_sql(raw_field(statement, "sql")) + ";\n" + (failed ? fmt::format("-- failed: {}\n", printable(problem)) : ""));
      statements_.push_back(json::object{
          {"table", table}, {"sql", raw_field(statement, "sql")}, {"result", raw_field(statement, "result")}, {"problem", problem}});
      if (!failed) continue;
      ++failures_;
      add_problem(fmt::format("a statement on {} failed: {}", table, problem), "");
    }
  }

  [[nodiscard]] std::string notes_text() const {
    std::map<std::string, std::map<std::string, std::vector<std::string>>> by_reason;
    for (const json::value& note : notes_)
      by_reason[text_field(note, "reason")][text_field(note, "table")].push_back(text_field(note, "object"));
    std::string text = by_reason.empty() ? "" : "\nNot carried over:\n";
    for (const auto& [reason, tables] : by_reason) {
      text += fmt::format("  {}:\n", reason);
      for (const auto& [table, objects] : tables)
        text += fmt::format("    {}{}{}\n", table, table.empty() ? "" : ": ", fmt::join(objects, ", "));
    }
    return text;
  }

  [[nodiscard]] std::string outcome_text(bool applied) const {
    if (!applied) {
      return fmt::format("Nothing was changed.{}\n",
                         problems_.empty() && (!retired_ || !statements_.empty())
                             ? fmt::format(" Pass --yes to stop connector {} for good and run {} statements.", sink_, statements_.size())
                             : "");
    }
    return fmt::format(
        "Ran {} of {} statements. Connector {} is paused, and marked in the target so that it cannot write there again.\n{}\n",
        statements_.size() - failures_, statements_.size(), sink_,
        problems_.empty() ? "Start the application on the target, then remove both connectors."
                          : "Fix the problems and run the command again. It skips what is done.");
  }

  ExitCode finish(bool applied) {
    std::string text = notes_text() + '\n';
    for (const json::value& problem : problems_) {
      text += fmt::format("Problem: {}\n", text_field(problem, "text"));
      if (!raw_field(problem, "hint").empty()) text += fmt::format("  {}\n", text_field(problem, "hint"));
    }
    console_.print_result(json::object{{"source", mirror_.options().source},
                                       {"sink", sink_},
                                       {"ok", problems_.empty()},
                                       {"applied", applied},
                                       {"sink_retired", retired_},
                                       {"verification", verification_},
                                       {"statements", statements_},
                                       {"not_carried_over", notes_},
                                       {"problems", problems_}},
                          text + outcome_text(applied));
    return problems_.empty() ? ExitCode::kOk : ExitCode::kFailure;
  }

  const Console& console_;
  const Remote& remote_;
  const RemoteMirror& mirror_;
  const CutoverOptions& options_;
  const std::string sink_;
  bool retired_ = false;
  std::optional<SinkPosition> start_;  // nothing if an earlier run stopped the sink
  std::chrono::steady_clock::time_point quiet_until_;
  std::vector<MirroredTable> tables_;
  std::vector<TableSchema> schemas_;
  std::vector<Stage> stages_;
  json::value verification_;
  json::array statements_;
  json::array notes_;
  json::array problems_;
  std::size_t failures_ = 0;
};

}  // namespace

Result<ExitCode> mirror_cutover(const Console& console, const ServerOptions& server, const MirrorOptions& options,
                                const CutoverOptions& cutover) {
  std::vector<TypeRule> rules;
  for (const std::string& text : cutover.types) {
    SLUICE_TRY(TypeRule rule, TypeRule::parse(text));
    rules.push_back(std::move(rule));
  }
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const RemoteMirror mirror, RemoteMirror::open(server, options));
  SLUICE_TRY(const bool is_supported, carries_schema(mirror));
  if (!is_supported) {
    return fail(Errc::kInvalidArgument, "a cut-over needs postgres_cdc_source or mysql_cdc_source, and postgres_sink or mysql_sink");
  }
  return Cutover(console, remote, mirror, cutover).run(rules);
}

}  // namespace sluice::app
