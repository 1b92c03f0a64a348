// SPDX-License-Identifier: Apache-2.0
// Transforms that drop, multiply or redirect whole records.
#include <fmt/format.h>

#include <algorithm>

#include <sluice/change/headers.hpp>

#include "runtime/changes/records.hpp"
#include "runtime/transform/condition.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {
namespace {

// Tells the database sinks that the row has lost the schema which its values need. They show a warning.
void mark_encoded_values(Event& event, Arena& arena) {
  const std::string_view text = as_text(event.source->payload.value_or(Bytes()));
  if (!text.contains("\"io.debezium.time.") && !text.contains("\"org.apache.kafka.connect.data.") && !text.contains(R"("type":"bytes")"))
    return;
  Value* const headers = event.metadata(arena).find("headers");
  if (headers != nullptr && headers->is(Kind::kObject) && headers->find(cdc::kValuesHeader) == nullptr)
    headers->append(arena, cdc::kValuesHeader, Value::string("connect_encoded"));
}

// Unwraps Debezium-style change events: {op, before, after}, with or without Kafka Connect's {schema, payload} wrapper.
struct EnvelopeUnwrapper {
  std::string_view deletes;
  std::vector<std::pair<Path, Path>> copies{};  // target in the row, source in the envelope

  Result<void> operator()(Event& event, Arena& arena, Events& out) const {
    if (const Value* const payload = event.value.find("payload"); payload != nullptr && event.value.find("schema") != nullptr) {
      mark_encoded_values(event, arena);
      event.value = *payload;
      event.tombstone = event.value.is(Kind::kNull);
    }
    if (event.tombstone) {
      if (deletes == "tombstone") out.push_back(event);
      return {};
    }
    const Value* const operation = event.value.find("op");
    if (operation == nullptr) return fail(Errc::kDecode, "the payload is not a change event: it has no field 'op'");
    if (changes::begins_first_snapshot(*event.source)) return {};
    if (operation->text() == "t") {
      return fail(Errc::kDecode,
                  "a truncate event, which also begins a reload, has no row, so the destination keeps the table's old rows; "
                  "remove them there, or drop events with op = \"t\" in an earlier filter step");
    }
    const bool deleted = operation->text() == "d" || operation->text() == "delete";
    if (deleted && deletes == "drop") return {};
    SLUICE_TRY(Event row, extract_row(event, deleted, arena));
    for (const auto& [target, source] : copies) {
      SLUICE_TRY(const Value* const value, source.lookup(event, arena));
      if (value != nullptr && !is_unchanged(*value)) SLUICE_CHECK(target.set(row, arena, value->clone(arena)));
    }
    row.unwrapped = true;
    out.push_back(row);
    return {};
  }

  Result<Event> extract_row(Event& event, bool deleted, Arena& arena) const {
    if (deleted && deletes == "tombstone") {
      const Value* const key = event.metadata(arena).find("key");
      if (key == nullptr || key->is(Kind::kNull)) {
        return fail(Errc::kDecode,
                    "a delete without a record key cannot become a tombstone; set the key first, or set deletes = \"rewrite\"");
      }
      Event tombstone = event.with_value({}, arena);
      tombstone.tombstone = true;
      return tombstone;
    }
    const std::string_view image = deleted ? "before" : "after";
    const Value* const found = event.value.find(image);
    if (found == nullptr || !found->is(Kind::kObject)) {
      return fail(Errc::kDecode, fmt::format("the change event has no row in '{}'; filter out events such as truncates first", image));
    }
    Event row = event.with_value(copies.empty() ? *found : found->clone(arena), arena);
    // The placeholder for an unchanged TOAST value must not overwrite the real value downstream.
    const auto removed = std::ranges::remove_if(row.value.fields(), is_unchanged, &Field::value);
    row.value.truncate(row.value.fields().size() - removed.size());
    if (deletes == "rewrite") row.value.set(arena, "__deleted", Value::boolean(deleted));
    return row;
  }
};

StepPtr make_filter(Options& options) {
  const auto keep = Condition::read(options, "keep");
  const auto drop = Condition::read(options, "drop");
  if (keep.has_value() == drop.has_value()) {
    options.reject("keep", R"(a filter needs either "keep" or "drop", such as drop = { field = "level", equals = "debug" })");
    return nullptr;
  }
  return emitting_step(
      [condition = keep ? *keep : *drop, wanted = keep.has_value()](Event& event, Arena& arena, Events& out) -> Result<void> {
        SLUICE_CHECK(condition.check_payload(event, arena));
        // A tombstone has no fields to test, and dropping it would lose a delete.
        const bool exempt = event.tombstone && !condition.payload_paths().empty() && !condition.tests_tombstone();
        SLUICE_TRY(const bool holds, exempt ? Result<bool>(wanted) : condition.evaluate(event, arena));
        if (holds == wanted) out.push_back(event);
        return {};
      });
}

StepPtr make_split(Options& options) {
  const Path path(options.text("field"), options, "field");
  return emitting_step([path, keep_parent = options.flag("keep_parent")](Event& event, Arena& arena, Events& out) -> Result<void> {
    if (event.tombstone) {
      out.push_back(event);
      return {};
    }
    SLUICE_TRY(const Value array, path.require(event, arena));
    if (is_unchanged(array)) return fail(Errc::kDecode, fmt::format("cannot split '{}': {}", path.text(), kUnchangedHint));
    if (!array.is(Kind::kArray))
      return fail(Errc::kDecode, fmt::format("cannot split '{}': it is {}, not an array", path.text(), describe(array.kind())));
    if (array.items().size() > kFanOutMax) {
      return fail(Errc::kLimit,
                  fmt::format("cannot split '{}': it has {} items and the limit is {}", path.text(), array.items().size(), kFanOutMax));
    }
    // Detach the array, so that the copies of the parent do not each contain it.
    if (keep_parent) SLUICE_CHECK(path.set(event, arena, {}));
    for (const Value& item : array.items()) {
      out.push_back(event.with_value(keep_parent ? event.value.clone(arena) : item, arena));
      if (keep_parent) SLUICE_CHECK(path.set(out.back(), arena, item));
      SLUICE_CHECK(check_memory(arena));
    }
    return {};
  });
}

StepPtr make_unwrap_envelope(Options& options) {
  EnvelopeUnwrapper unwrapper{options.text("deletes")};
  for (const auto& [target, source] : read_path_table(options, "copy"))
    unwrapper.copies.emplace_back(target, Path(source.text(), options, "copy"));
  return emitting_step(std::move(unwrapper));
}

StepPtr make_set_key(Options& options) {
  const bool has_template = options.find("template") != nullptr;
  if (has_template == (options.find("field") != nullptr)) options.reject("field", R"(set_key needs either "field" or "template")");
  const TextTemplate form(options.text("template"), options, "template");
  const Path path(options.text("field", "."), options, "field");
  return editing_step([has_template, form, path](Event& event, Arena& arena) -> Result<void> {
    Value key;
    if (has_template) {
      const auto text = form.render(event, arena);
      if (!text) return event.tombstone ? Result<void>() : fail(text.error());
      key = string_or_bytes(*text);
    } else {
      if (path.skips(event)) return {};
      SLUICE_TRY(key, path.require(event, arena));
      if (is_unchanged(key)) return fail(Errc::kDecode, fmt::format("the key needs '{}', but {}", path.text(), kUnchangedHint));
    }
    event.metadata(arena).set(arena, "key", key.clone(arena));
    return {};
  });
}

StepPtr make_route(Options& options) {
  const TextTemplate form(options.text("topic"), options, "topic");
  if (const auto valid = check_topic(form.sample()); !valid) options.reject("topic", valid.error().message());
  return editing_step([form](Event& event, Arena& arena) -> Result<void> {
    SLUICE_TRY(const auto topic, form.render(event, arena));
    SLUICE_CHECK(check_topic(topic));
    event.metadata(arena).set(arena, "topic", Value::string(topic));
    return {};
  });
}

}  // namespace

StepTypes record_steps() {
  using enum config::Kind;
  return {
      {"filter", {optional_key("keep", kAny), optional_key("drop", kAny)}, from_options(make_filter)},
      {"split", {optional_key("field", kString, R"(".")"), optional_key("keep_parent", kBool, "false")}, from_options(make_split)},
      {"unwrap_envelope",
       {choice_key("deletes", {"tombstone", "drop", "rewrite"}), optional_key("copy", kMap)},
       from_options(make_unwrap_envelope)},
      {"set_key", {optional_key("template"), optional_key("field")}, from_options(make_set_key)},
      {"route", {required_key("topic")}, from_options(make_route)},
  };
}

}  // namespace sluice::transform
