// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/move/move.hpp"

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

// Returns why pg_dump's schema cannot be used, or an empty text.
Result<std::string> find_dump_obstacle(const MoveEnds& ends, const MoveOptions& options) {
  if (!options.types.empty() || options.defer_foreign_keys) return "--type or --defer-foreign-keys asks for another schema";
  if (options.is_probed) return "";
  const Result<json::value> probed = ends.relay({{"stage", "probe"}});
  if (!probed) return options.requires_dump ? Result<std::string>(fail(probed.error())) : probed.error().message();
  const json::array& obstacles = array_field(*probed, "obstacles");
  return obstacles.empty() ? "" : std::string(obstacles.front().as_string());
}

}  // namespace

Result<Move> Move::open(const MoveEnds& ends, std::vector<MirroredTable> tables, const MoveOptions& options) {
  Move move(ends);
  move.is_new_ = options.is_new;
  if (!options.with_schema) return move;
  Translation translation{.defers_foreign_keys = options.defer_foreign_keys, .is_decided = options.is_prepared, .jobs = options.jobs};
  for (const std::string& text : options.types) {
    SLUICE_TRY(TypeRule rule, TypeRule::parse(text));
    translation.rules.push_back(std::move(rule));
  }
  if (ends.from_postgres && ends.into_postgres) {
    SLUICE_TRY(const std::string obstacle, find_dump_obstacle(ends, options));
    move.is_dumped_ = obstacle.empty();
    if (!move.is_dumped_) move.report_.add_note("The schema is translated and not compared, so it may lack further objects", obstacle);
  }
  move.schema_ = move.is_dumped_ ? make_dumped_schema(ends, options.jobs, options.is_new)
                                 : make_translated_schema(ends, std::move(tables), std::move(translation));
  return move;
}

// An action in a daemon ends after 300 s, but the server finishes its statement. A new plan then shows whether that has succeeded.
Result<void> Move::apply(MoveStep step) {
  if (!schema_) return {};
  for (std::size_t left = SIZE_MAX;;) {
    Result<void> applied = schema_->run(step, report_);
    if (applied || !applied.error().is(http::Errc::kRemoteUnavailable) || !ends_->await_idle_target) return applied;
    SLUICE_CHECK(ends_->await_idle_target());
    step.begins_cutover = false;
    MoveReport planned;
    SLUICE_CHECK(schema_->run({.stage = step.stage, .applies = false, .defers_validation = step.defers_validation}, planned));
    if (planned.statements().size() >= std::exchange(left, planned.statements().size())) return applied;
  }
}

Result<void> Move::call_load_target(const char* step) {
  if (!ends_->into_postgres) return {};
  SLUICE_TRY(const json::value response, ends_->act(mirror::Side::kTarget, "load_target", {{"step", step}}));
  has_restored_keys_ = value_field(response, "validates") != false;
  for (const json::value& problem : array_field(response, "problems"))
    report_.add_problem(raw_field(problem, "text"), raw_field(problem, "hint"));
  return {};
}

Result<void> Move::create_tables() {
  return apply({.stage = MoveStep::Stage::kTables});
}

Result<void> Move::build_indexes() {
  return apply({.stage = MoveStep::Stage::kIndexes, .analyzes = true});
}

Result<MoveReport> Move::plan(bool rehearses) {
  MoveReport planned;
  const MoveStep step{.stage = MoveStep::Stage::kSwitch, .applies = false, .rehearses = rehearses, .defers_validation = true};
  if (schema_) SLUICE_CHECK(schema_->run(step, planned));
  return planned;
}

// Adding a foreign key locks both tables, so only its validation can run beside another.
Result<void> Move::switch_over(Switch kind) {
  SLUICE_CHECK(call_load_target("restore"));
  if (schema_)
    return apply({.stage = MoveStep::Stage::kSwitch,
                  .analyzes = kind == Switch::kWhole,
                  .defers_validation = kind != Switch::kWhole || is_dumped_,
                  .repeats = kind == Switch::kRepeated,
                  .begins_cutover = kind == Switch::kDowntime});
  // MySQL moves a table's counter past the rows that it gets. A table that the sink has created has no sequence.
  if (!ends_->into_postgres || is_new_) return {};
  SLUICE_TRY(const json::value advanced, ends_->act(mirror::Side::kTarget, "move", {{"stage", "sequences"}, {"apply", true}}));
  report_.add(advanced, "");
  return {};
}

Result<void> Move::validate() {
  if (has_restored_keys_) SLUICE_CHECK(call_load_target("validate"));
  return apply({.stage = MoveStep::Stage::kValidate});
}

Result<void> Move::compare() {
  return schema_ ? schema_->run({.stage = MoveStep::Stage::kCompare, .applies = false}, report_) : Result<void>();
}

}  // namespace sluice::app
