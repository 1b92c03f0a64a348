// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/move/cutover.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/modules/mirror/commands/survey.hpp"
#include "runtime/modules/mirror/commands/verify.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

// The source counts as quiet if it has no change for at least this long.
constexpr std::chrono::seconds kQuietSourceTime{1};

}  // namespace

Cutover::Cutover(const Console& console, const RemoteMirror& mirror, MoveEnds ends, Options options)
    : console_(console), mirror_(mirror), options_(std::move(options)), sink_(mirror.options().sink), ends_(std::move(ends)) {
  ends_.await_idle_target = [this] { return await_idle_target(); };
}

void Cutover::print(const std::string& text) const {
  if (console_.json()) return;
  console_.print(text);
  std::ignore = flush_output();  // the command checks it again at its end
}

void Cutover::print_new_statements() {
  const std::size_t first = std::exchange(printed_, report().statements().size());
  if (options_.is_copy || first == printed_) return;
  if (first == 0) print(fmt::format("\n{};\n", printable(session_)));
  print(report().statements_text(first));
}

// Any mirrored table shows the sink which job is meant.
Result<json::value> Cutover::call_for_job(std::string_view stage) const {
  json::object arguments = tables_.front().arguments();
  arguments["stage"] = stage;
  arguments["apply"] = stage == "retire";
  return mirror_.act(mirror::Side::kTarget, "cutover", arguments);
}

Result<void> Cutover::await_idle_target() const {
  for (bool is_first = true;; is_first = false) {
    SLUICE_TRY(const auto status, call_for_job("status"));
    if (value_field(status, "busy") != true) return {};
    if (is_first) console_.warn("Waiting for a statement that is still running on the target.");
    SLUICE_CHECK(mirror_.pause_until(std::chrono::steady_clock::now() + std::chrono::seconds(1)));
  }
}

Result<void> Cutover::set_paused(bool paused) const {
  SLUICE_TRY(const auto sink, mirror_.remote().get(connector_target(sink_)));
  if ((raw_field(sink, "state") == "paused") == paused) return {};
  SLUICE_CHECK(mirror_.remote().post(connector_target(sink_) + (paused ? "/pause" : "/resume"), json::object()));
  return {};
}

Result<void> Cutover::begin(bool resumes_sink) {
  SLUICE_TRY(tables_, mirror_.tables());
  SLUICE_TRY(const auto status, call_for_job("status"));
  is_retired_ = value_field(status, "retired") == true;
  session_ = raw_field(status, "session");
  if (value_field(status, "busy") == true) SLUICE_CHECK(await_idle_target());
  if (!is_retired_) {
    if (resumes_sink) SLUICE_CHECK(set_paused(false));
    SLUICE_CHECK(mirror_.catch_up(tables_));
    SLUICE_TRY(start_, sink_position());
    quiet_until_ = std::chrono::steady_clock::now() + kQuietSourceTime;
    SLUICE_TRY(tables_, mirror_.tables());
  }
  std::vector<MirroredTable> all = tables_;
  for (const json::value& table : options_.deferred.tables)
    all.push_back({.schema = raw_field(table, "schema"), .name = raw_field(table, "name")});
  SLUICE_TRY(move_, Move::open(ends_, std::move(all), options_.move));
  return {};
}

// Asks the log, because the end offsets in a sink's status may be old.
Result<Cutover::SinkPosition> Cutover::sink_position() const {
  SLUICE_TRY(const auto sink, mirror_.remote().get(connector_target(sink_)));
  SLUICE_TRY(const auto listed, mirror_.remote().get("/api/v1/topics"));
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
Result<void> Cutover::check_source() {
  SLUICE_TRY(const std::optional<StaleReplica> stale, await_replica(mirror_));
  SLUICE_TRY(const Survey survey, survey_source(mirror_));
  MoveReport& report = move_->report();
  if (stale) report.add_problem(stale->problem.text, stale->problem.hint);
  for (const MirrorProblem& problem : survey.problems) report.add_problem(problem.text, problem.hint);
  for (const MirroredTable& table : survey.tables) {
    if (table.problem) report.add_problem(fmt::format("{}: {}", table.label(), table.problem->text), table.problem->hint);
  }
  return {};
}

Result<void> Cutover::verify() {
  if (!options_.skip_verify) return compare_rows(mirror_);
  SLUICE_CHECK(check_source());
  return options_.is_copy && report().problems().empty() ? compare_written_tables() : Result<void>();
}

Result<void> Cutover::compare_written_tables() {
  SLUICE_TRY(const SinkPosition position, sink_position());
  SLUICE_TRY(const json::value now, read_write_counters(ends_, tables_, position.end));
  const WrittenTables& written = written_.emplace(WrittenTables::between(options_.writes, now, tables_));
  return written.compared.empty() ? Result<void>() : compare_rows(mirror_.with_tables(written.compared));
}

Result<std::string> Cutover::find_deferred_writes() const {
  return options_.deferred.find_written ? options_.deferred.find_written() : Result<std::string>("");
}

Result<void> Cutover::compare_rows(const RemoteMirror& mirror) {
  SLUICE_TRY(Verification verification, verify_mirror(console_, mirror, mirror.options()));
  print(verification.summary);
  verification_ = std::move(verification.json);
  if (verification.equal) return {};
  move_->report().add_problem("the target is not known to equal the source",
                              options_.is_copy ? kCopyAgainHint : "Run `sluice mirror verify` with `--repair`, or pass `--skip-verify`.");
  return {};
}

// The rehearsal is left out with the comparison, because it reads all rows too.
Result<MoveReport> Cutover::plan() {
  if (options_.move.is_prepared) return MoveReport();
  SLUICE_TRY(MoveReport first, move_->plan(/*rehearses=*/!options_.skip_verify));
  if (!first.has_violations()) return first;
  if (!is_retired_) SLUICE_CHECK(mirror_.catch_up(tables_));
  SLUICE_TRY(MoveReport second, move_->plan(/*rehearses=*/true));
  second.confirm_violations(first);
  return second;
}

Result<void> Cutover::require_quiet_source() {
  SLUICE_CHECK(mirror_.pause_until(quiet_until_));
  SLUICE_CHECK(mirror_.catch_up(tables_));
  SLUICE_TRY(const SinkPosition now, sink_position());
  if (now.end > start_->end) {
    move_->report().add_problem(
        fmt::format("the source is still being written: {} events arrived during this command", now.end - start_->end), kStopWritesHint);
    return {};
  }
  SLUICE_TRY(const std::string written, find_deferred_writes());
  if (!written.empty()) move_->report().add_problem(fmt::format("the source is still being written: {} changed", written), kStopWritesHint);
  return {};
}

// After a cut-over the target has the application's writes, so a comparison would fail.
Result<MoveReport> Cutover::examine() {
  SLUICE_CHECK(begin(/*resumes_sink=*/options_.is_copy));
  if (is_retired_) {
    print(fmt::format("{} was cut over earlier, so the rows are not compared again.\n",
                      options_.is_copy ? "The copy" : "Connector " + sink_));
    if (options_.is_copy && options_.skip_verify) written_ = WrittenTables::between({}, {}, tables_);
    return plan();
  }
  SLUICE_CHECK(verify());
  // The sink is retired only afterwards, so a repeated run never overwrites the application's rows.
  if (!options_.deferred.tables.empty()) {
    if (!report().problems().empty()) return MoveReport();
    SLUICE_CHECK(options_.deferred.copy());
  }
  SLUICE_TRY(MoveReport planned, plan());
  SLUICE_CHECK(require_quiet_source());
  return planned;
}

// The wait ends early if the paused sink is behind, and the offsets then show that.
Result<void> Cutover::find_late_changes() {
  const Result<void> caught_up = mirror_.catch_up(tables_.front(), RemoteMirror::Snapshots::kAwait);
  if (!caught_up && !caught_up.error().is(mirror::Errc::kNotReady)) return caught_up;
  SLUICE_TRY(const SinkPosition now, sink_position());
  if (now.unapplied > 0) {
    move_->report().add_problem(
        fmt::format("the source was written after the cut-over: the target lacks {} events", now.unapplied),
        options_.is_copy ? kStartOverHint : "Find the writer, and apply its changes to the target by hand. `sluice consume` shows them.");
  } else if (start_ && now.end > start_->end) {
    move_->report().add_problem("the source was written during the cut-over: the target has the changes, but its sequences may be behind",
                                "Find the writer, and run the command again.");
  }
  SLUICE_TRY(const std::string written, find_deferred_writes());
  if (!written.empty())
    move_->report().add_problem(fmt::format("the source was written after the cut-over: {} changed", written), kStartOverHint);
  return {};
}

// The pause keeps the sink quiet. The mark in the target keeps it out even if someone resumes it.
Result<void> Cutover::retire_sink() {
  if (!is_retired_) SLUICE_CHECK(call_for_job("retire"));
  is_retired_ = true;
  if (const Result<void> paused = set_paused(true); !paused)
    console_.warn(fmt::format("Connector {} can no longer write, but was not paused: {}", sink_, paused.error().message()));
  return {};
}

Result<void> Cutover::rehearse() {
  SLUICE_TRY(const MoveReport planned, examine());
  move_->report().adopt(planned, /*with_statements=*/true);
  print_new_statements();
  SLUICE_CHECK(move_->compare());
  return is_retired_ ? find_late_changes() : Result<void>();
}

Result<void> Cutover::prepare() {
  SLUICE_CHECK(begin(/*resumes_sink=*/true));
  if (is_retired_) {
    return fail(Error(Errc::kInvalidArgument, "the target was already cut over, so it gets no more changes")
                    .with("hint", fmt::format("Run the command with {} to complete that.", options_.is_copy ? "--finish" : "--yes")));
  }
  if (!options_.move.with_schema) return {};
  if (options_.deferred.create) SLUICE_CHECK(options_.deferred.create());
  // The sink would hold each table that a build has locked. The log keeps the changes meanwhile.
  SLUICE_CHECK(set_paused(true));
  const Result<void> built = move_->build_indexes();
  SLUICE_CHECK(set_paused(false));
  SLUICE_CHECK(built);
  has_applied_ = true;
  print_new_statements();
  SLUICE_CHECK(mirror_.catch_up(tables_));
  if (options_.is_copy) {
    SLUICE_TRY(writes_, read_write_counters(ends_, tables_, start_->end - start_->unapplied));
  }
  SLUICE_CHECK(verify());
  SLUICE_TRY(const MoveReport planned, plan());
  move_->report().adopt(planned, /*with_statements=*/false);
  return {};
}

Result<void> Cutover::switch_over() {
  SLUICE_TRY(const MoveReport planned, examine());
  MoveReport& report = move_->report();
  has_applied_ = report.problems().empty() && planned.problems().empty();
  report.adopt(planned, /*with_statements=*/!has_applied_);
  if (has_applied_) {
    SLUICE_CHECK(retire_sink());
    SLUICE_CHECK(move_->switch_over(start_ ? Move::Switch::kDowntime : Move::Switch::kRepeated));
  } else if (!is_retired_ && options_.deferred.discard) {
    options_.deferred.discard();
  }
  print_new_statements();
  if (is_retired_) SLUICE_CHECK(find_late_changes());
  if (!has_applied_) return {};
  if (report.problems().empty() && (options_.is_copy || !console_.json()))
    console_.warn("The application can start on the target. The remaining checks do not block it.");
  SLUICE_CHECK(move_->validate());
  print_new_statements();
  return move_->compare();
}

}  // namespace sluice::app
