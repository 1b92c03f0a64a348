// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/events/step_events.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "runtime/transform/events/line_parsing.hpp"
#include "runtime/transform/events/log_line.hpp"
#include "runtime/transform/fields/field_watch.hpp"
#include "runtime/transform/steps/record_facts.hpp"

namespace sluice::transform {
namespace {

bool is_masking_type(std::string_view type) {
  return type == "mask" || type == "hash";
}

// These steps replace the payload with parts of it, and each part then becomes an event.
bool is_splitting_type(std::string_view type) {
  return type == "split" || type == "unwrap_envelope" || type == "route_outbox";
}

void add_event_header(Event& event, std::string_view name, Value value, Arena& arena) {
  Value* const headers = event.metadata(arena).find("headers");
  if (headers != nullptr && headers->is(Kind::kObject) && headers->find(name) == nullptr) headers->append(arena, name, value);
}

}  // namespace

class StepEvents::Adapter final : public Step {
 public:
  Adapter(StepEvents& events, StepPtr step, bool needs_event, bool sets_key)
      : events_(events), step_(std::move(step)), needs_event_(needs_event), sets_key_(sets_key) {}

  Result<void> apply(Event& event, Arena& arena, Events& out) override {
    const EventRule& rule = events_.rule_.of_topic(event.source_topic);
    const auto is_extended = [&] { return event.completed ? rule.extends_unmarked(*event.source) : rule.extends(*event.source); };
    if (event.value.is(Kind::kObject) && !is_extended()) return step_->apply(event, arena, out);
    const bool saves_key = sets_key_ && rule.reads_key();
    if (const Value* const key = saves_key ? event.metadata(arena).find("key") : nullptr)
      add_event_header(event, kSourceKeyHeader, *key, arena);
    const Value payload = event.value;
    if (!needs_event_ || !events_.make_event(event, arena)) return step_->apply(event, arena, out);
    const bool was_modified = std::exchange(event.modified, false);
    const std::size_t first = out.size();
    SLUICE_CHECK(step_->apply(event, arena, out));
    for (Event& result : std::span(out).subspan(first)) {
      if (!result.modified) {
        result.value = payload;
        result.modified = was_modified;
        result.completed = result.holds_line = false;
      } else if (rule.extends_unmarked(*result.source)) {
        add_event_header(result, kCompleteEventHeader, Value::string("1"), arena);
      }
    }
    return {};
  }

  void prepare(std::span<Event* const> events) override { step_->prepare(events); }
  void locate(const ChunkPlace& place) override { step_->locate(place); }
  bool forget_from(std::uint64_t position) override { return step_->forget_from(position); }
  void cancel() override { step_->cancel(); }

 private:
  StepEvents& events_;
  StepPtr step_;
  bool needs_event_;
  bool sets_key_;
};

StepEvents::StepEvents(EventRule rule, const Value& steps) : rule_(std::move(rule)) {
  for (const Value& step : steps.items()) {
    const Value* const type = step.find("type");
    const Value* const fields = step.find("fields");
    if (type == nullptr) continue;
    replaces_payload_ = replaces_payload_ || is_splitting_type(type->text()) || type->text() == "jq" || type->text() == "python";
    if (fields == nullptr) continue;
    has_mask_ = has_mask_ || is_masking_type(type->text());
    if (type->text() != "rename_fields") continue;
    // An added field would make the rename fail.
    for (const Field& field : fields->fields()) rule_.omit(field.value.text());
  }
}

bool StepEvents::is_needed(std::string_view type, std::span<const std::shared_ptr<FieldWatch>> paths, bool merges_result) const {
  if (!merges_result && std::ranges::any_of(paths, [](const auto& watch) { return watch->path() == "."; })) return false;
  return std::ranges::any_of(paths, [&](const auto& watch) {
    std::string_view path = watch->path();
    if (path.starts_with('.')) path.remove_prefix(1);
    if (path.empty() || path.starts_with('$')) return false;
    // A text that lacks the masked field must fail, because it may have the secret in another form.
    return !is_masking_type(type) || rule_.writes(path) || path == "[*]";
  });
}

StepPtr StepEvents::adapt(StepPtr step, Options& options, std::size_t condition_paths) {
  const std::string_view type = options.text("type");
  if (!step || is_splitting_type(type)) return step;
  step = adapt_line_parser(std::move(step), options, *this);
  const bool merges_result = (type.starts_with("parse_") || type == "lookup") && options.text("field") != ".";
  const bool needs_event = is_needed(type, std::span(options.watches()).subspan(condition_paths), merges_result);
  const bool sets_key = type == "set_key";
  if (!needs_event && !sets_key) return step;
  return std::make_unique<Adapter>(*this, std::move(step), needs_event, sets_key);
}

bool StepEvents::make_event(Event& event, Arena& arena) {
  EventRule& rule = rule_.of_topic(event.source_topic);
  const bool is_object = event.value.is(Kind::kObject);
  if (is_object && (event.completed || !rule.extends(*event.source))) return false;
  // Paths reach into the items of an array.
  if (event.tombstone || event.value.is(Kind::kArray)) return false;
  // Earlier steps may have masked the key or a header.
  Output current{.record = *event.source, .topic = event.source_topic};
  if (!event.store_metadata(current, arena)) return false;
  const bool is_line = is_object && rule.extends_as_log_line(*event.source);
  const bool has_own_time = is_line || (is_object && rule.takes_own_time());
  if (const auto time = has_own_time && current.record.origin_timestamp.value() == 0 ? time_of_line(event.value) : std::nullopt) {
    event.set_time(*time, arena);
    current.record.origin_timestamp = *time;
  }
  if (!is_object) {
    const bool is_as_read = event.builtin_input && !event.modified && (!rule.keeps_text() || rule.is_kept_text(*event.source));
    const std::optional<Value> content = is_as_read ? rule.bare_content(*event.source, arena) : std::optional(event.value);
    // No mask can search Base64.
    if (!content || (has_mask_ && content->is(Kind::kBytes))) return false;
    event.value = EventRule::wrap(*content, arena);
    event.holds_line = content->is(Kind::kString);
  }
  event.added_time = rule.complete(event.value, is_line, current.record, event.read_at, arena);
  event.completed = true;
  return true;
}

void StepEvents::complete_parsed(Event& event, Arena& arena) {
  EventRule& rule = rule_.of_topic(event.source_topic);
  Output current{.record = *event.source, .topic = event.source_topic};
  if (!event.store_metadata(current, arena)) return;  // the chain reports it when it encodes the record
  event.added_time = rule.complete(event.value, /*is_line=*/true, current.record, event.read_at, arena);
  event.completed = true;
  if (rule.extends_unmarked(*event.source)) add_event_header(event, kCompleteEventHeader, Value::string("1"), arena);
}

void StepEvents::update_time(Event& event, Arena& arena) {
  EventRule& rule = rule_.of_topic(event.source_topic);
  if (rule.extends_parsed()) event.added_time = rule.update_time(event.value, event.added_time, record_time_us(event), arena);
}

void StepEvents::follow_step(std::span<Event> results, Arena& arena) {
  for (Event& event : results) {
    // Only a parser, which updates the field itself, sets the time without loading the metadata.
    if (event.completed && event.loaded_metadata.is(Kind::kObject)) update_time(event, arena);
  }
}

void StepEvents::finish(Event& event, Arena& arena) {
  if (!event.completed && !replaces_payload_ && event.value.is(Kind::kObject) &&
      rule_.of_topic(event.source_topic).extends_as_log_line(*event.source))
    make_event(event, arena);
}

}  // namespace sluice::transform
