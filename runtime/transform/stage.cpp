// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/stage.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/change/headers.hpp>

#include "runtime/changes/records.hpp"
#include "runtime/transform/events/step_events.hpp"
#include "runtime/transform/fields/field_watch.hpp"
#include "runtime/transform/hiding/changed_key.hpp"
#include "runtime/transform/hiding/field_copies.hpp"

namespace sluice::transform {
namespace {

bool hides_data(std::string_view type) {
  return type == "mask" || type == "hash" || type == "delete_fields" || type == "keep_fields";
}

FailureRule read_failure_rule(Options& options, std::string_view type) {
  const std::string_view rule = options.text("on_error");
  if (rule == "pass" && hides_data(type))
    options.reject("on_error", fmt::format(R"({} cannot pass a record on with the data that it should hide; use "fail" or "drop")", type));
  if (rule == "pass") return FailureRule::kPass;
  return rule == "drop" ? FailureRule::kDrop : FailureRule::kFail;
}

void mark_failed_step(Event& event, std::string_view step, Arena& arena) {
  Value& metadata = event.metadata(arena);
  const Value* const found = metadata.find("headers");
  Value headers = found != nullptr && found->is(Kind::kObject) ? *found : Value::object();
  headers.append(arena, kStepFailedHeader, Value::string(step));
  metadata.set(arena, "headers", headers);
}

// Returns nothing unless every path has the form after.NAME or before.NAME.
std::vector<std::string> row_columns_of(std::span<const std::shared_ptr<FieldWatch>> watches) {
  std::vector<std::string> columns;
  for (const auto& watch : watches) {
    const std::string& path = watch->path();
    const std::string& name = columns.emplace_back(path.substr(path.find('.') + 1));
    const bool is_in_row = path.starts_with("after.") || path.starts_with("before.");
    if (!is_in_row || name.find_first_of(".[\"\\") != std::string::npos) return {};
  }
  return columns;
}

// A step cannot be applied to the rows that a bulk change describes. The marker alone makes a mirror request a snapshot.
void withhold_bulk_change(Event& event, std::span<const std::string> row_columns, Arena& arena) {
  const auto change = event.source->headers.find(cdc::kBulkHeader);
  const auto is_mentioned = [&](const std::string& column) { return as_text(*change).contains('"' + column + '"'); };
  if (!change || (!row_columns.empty() && std::ranges::none_of(row_columns, is_mentioned))) return;
  Value* const headers = event.metadata(arena).find("headers");
  for (std::size_t i = headers == nullptr ? 0 : headers->fields().size(); i-- > 0;) {
    if (headers->fields()[i].name == cdc::kBulkHeader) headers->erase(i);
  }
}

}  // namespace

Stage Stage::read(Options& options, std::span<const Value> steps, std::size_t index, const ChainOptions& chain, StepEvents* events) {
  static const Keys kStageKeys{required_key("type"), optional_key("name"), optional_key("when", KeyKind::kAny),
                               choice_key("on_error", {"fail", "pass", "drop"}), optional_key("warn_missing", KeyKind::kBool, "true")};
  options.declare(kStageKeys);
  const std::string_view type = options.text("type");
  Stage stage{.name = fmt::format("transforms[{}] ({})", index, options.text("name", type)), .when = Condition::read(options, "when")};
  const std::size_t condition_paths = options.watches().size();
  if (events != nullptr && events->is_needed(type, options.watches())) stage.condition_events = events;
  stage.step = make_step(type, options, chain);
  if (auto hiding = options.ok() ? HidingStep::read(steps, index) : std::nullopt) {
    const std::span paths = std::span(options.watches()).subspan(condition_paths);
    stage.copies =
        std::make_shared<FieldCopies>(*std::move(hiding), FieldCopies::Context{.steps = steps,
                                                                               .index = index,
                                                                               .replace = stage.step->replacer(),
                                                                               .watches = {paths.begin(), paths.end()},
                                                                               .events = events != nullptr ? &events->rule() : nullptr});
  }
  if (events != nullptr) stage.step = events->adapt(std::move(stage.step), options, condition_paths);
  if (type == "route" || type == "route_outbox") stage.markers = MarkerRule::kRoute;
  if (type == "unwrap_envelope") stage.markers = MarkerRule::kDrop;
  stage.on_error = read_failure_rule(options, type);
  stage.passes_partial_result = type == "cast" && options.get("partial").is_true();
  stage.hides = hides_data(type) && type != "keep_fields";
  const auto& watches = options.watches();
  // A step that only edits the tested field leaves an unchanged TOAST value alone, whatever the test says.
  const auto is_first = [&](const auto& watch) { return watch->path() == watches.front()->path(); };
  if (stage.when && watches.size() > condition_paths && std::ranges::all_of(watches, is_first)) stage.when->accept_unchanged();
  const auto is_in_payload = [](const auto& watch) { return !watch->path().starts_with('$'); };
  stage.loses_markers = type == "unwrap_envelope" || (type == "route" && std::ranges::any_of(watches, is_in_payload));
  if (stage.hides && watches.size() > condition_paths) stage.row_columns = row_columns_of(watches);
  if (options.finish()) stage.inputs = ColumnInputs::of(options, steps[index], index, condition_paths, chain);
  if (options.flag("warn_missing")) stage.watches = watches;
  return stage;
}

Result<bool> Stage::selects(Event& event, Arena& arena) const {
  if (markers != MarkerRule::kRoute && changes::is_marker(*event.source)) return false;
  if (!when) return true;
  SLUICE_CHECK(check_memory(arena));
  std::optional<Event> copy;
  Event& tested = condition_events != nullptr && condition_events->make_event(copy.emplace(event), arena) ? *copy : event;
  SLUICE_TRY(const bool holds, when->evaluate(tested, arena));
  // Malformed JSON has no fields, so it would slip past a conditional mask.
  if (!holds) SLUICE_CHECK(when->check_payload(tested, arena));
  return holds;
}

Result<void> Stage::run(Event& event, const Result<bool>& selected, Arena& arena, Events& out,
                        std::vector<ToleratedFailure>& tolerated) const {
  if (changes::is_marker(*event.source)) {
    // A route that needs the payload leaves the marker in its topic.
    if (loses_markers && changes::is_bulk_marker(*event.source)) {
      return fail(Errc::kDecode, "the step cannot pass on a bulk change. Set `mirror_protocol = 2` on the source, and request a snapshot");
    }
    if (markers != MarkerRule::kRoute) withhold_bulk_change(event, row_columns, arena);
    const bool routed = selected.value_or(false) && step->apply(event, arena, out);
    if (!routed && markers != MarkerRule::kDrop) out.push_back(event);
    return {};
  }
  if (selected && !*selected && !copies) {
    out.push_back(event);
    return {};
  }
  // Steps edit in place, and may fail halfway.
  Event original = event;
  if (on_error == FailureRule::kPass) {
    original.value = event.value.clone(arena);
    original.loaded_metadata = event.loaded_metadata.clone(arena);
  }
  const std::size_t size = out.size();
  const auto apply = [&] {
    return copies ? copies->apply(*step, when ? &*when : nullptr, *selected, event, arena, out) : step->apply(event, arena, out);
  };
  auto applied = selected ? apply() : fail(selected.error());
  if (applied || on_error == FailureRule::kFail || applied.error().kind() == ErrorKind::kRetry || arena.over_limit()) return applied;
  out.resize(size);
  if (tolerated.empty() || tolerated.back().step != name) tolerated.push_back({name, applied.error(), on_error == FailureRule::kDrop});
  if (on_error == FailureRule::kPass)
    mark_failed_step(out.emplace_back(passes_partial_result && event.modified ? event : original), name, arena);
  return {};
}

void Stage::take_field_reports(std::vector<FieldReport>& out) const {
  if (copies && copies->take_key_change()) out.push_back({.step = name, .path = std::string(kChangedKeyPath), .found = true});
  for (const auto& watch : watches) {
    auto report = watch->take_report();
    if (!report) continue;
    report->step = name;
    report->hides = hides;
    out.push_back(*std::move(report));
  }
}

}  // namespace sluice::transform
