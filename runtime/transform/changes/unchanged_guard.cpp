// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/changes/unchanged_guard.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "runtime/base/text.hpp"
#include "runtime/transform/changes/unchanged.hpp"

namespace sluice::transform {
namespace {

// The row of a change event, with or without Kafka Connect's wrapper. A payload without `after` may be a row itself.
Value row_of_change(Value payload) {
  if (const Value* const inner = payload.find("payload"); inner != nullptr && payload.find("schema") != nullptr) payload = *inner;
  const Value* const row = payload.find("after");
  return row != nullptr ? *row : payload;
}

bool same_value(const Value& a, const Value& b) {
  const auto same_field = [](const Field& x, const Field& y) { return x.name == y.name && same_value(x.value, y.value); };
  return a.kind() == b.kind() && a.text() == b.text() && std::ranges::equal(a.items(), b.items(), same_value) &&
         std::ranges::equal(a.fields(), b.fields(), same_field);
}

// Changes the text and length of a placeholder, but not its kind.
void disguise(Value& value, Arena& arena) {
  const Value other = Value::string("Other text, 1");
  if (value.is(Kind::kArray)) {
    const Value item = value.items()[0].is(Kind::kNumber) ? Value::number("1") : other;
    value.truncate(1);
    value.items()[0] = item;
    value.push(arena, item);
  } else if (value.is(Kind::kObject)) {
    value.fields()[0] = {"other", other};
    value.append(arena, "more", other);
  } else {
    value = other;
  }
}

Error depends_on_placeholder(std::string_view what, const Value& columns) {
  return {Errc::kDecode, fmt::format("{} depends on '{}', but {}", what, clean_text(columns.fields()[0].name, 80), kUnchangedHint)};
}

// `real` and `again` come from the same input. Where they differ, the step reads a clock and the probe shows nothing.
Result<void> restore_placeholders(const Value& columns, std::string_view name, Value& real, const Value& probed, const Value& again) {
  if (is_unchanged(real) || same_value(real, probed)) return {};
  if (const Value* const placeholder = columns.find(name)) {
    real = *placeholder;
    return {};
  }
  if (real.is(Kind::kObject) && probed.fields().size() == real.fields().size() && again.fields().size() == real.fields().size()) {
    for (std::size_t i = 0; i < real.fields().size(); ++i) {
      Field& field = real.fields()[i];
      SLUICE_CHECK(restore_placeholders(columns, field.name, field.value, probed.fields()[i].value, again.fields()[i].value));
    }
    return {};
  }
  if (real.is(Kind::kArray) && probed.items().size() == real.items().size() && again.items().size() == real.items().size()) {
    for (std::size_t i = 0; i < real.items().size(); ++i)
      SLUICE_CHECK(restore_placeholders(columns, "", real.items()[i], probed.items()[i], again.items()[i]));
    return {};
  }
  // A row that was written as JSON text still has its placeholders.
  if (!same_value(real, again) || real.text().contains(fmt::format("\"{}\"", unchanged_placeholder().text()))) return {};
  return fail(depends_on_placeholder("the output", columns));
}

// Like restore_placeholders, but for metadata, where a sink does not recognize a placeholder.
bool follows_probe(const Value& real, const Value& probed, const Value& again) {
  const std::size_t size = real.fields().size();
  if (size == 0 || again.fields().size() != size) return same_value(real, again) && !same_value(real, probed);
  if (probed.fields().size() != size) return true;
  for (std::size_t i = 0; i < size; ++i) {
    const Field& field = real.fields()[i];
    if (field.name != again.fields()[i].name) continue;
    if (field.name != probed.fields()[i].name || follows_probe(field.value, probed.fields()[i].value, again.fields()[i].value)) return true;
  }
  return false;
}

// Takes a copy, because an event whose metadata has been loaded encodes it again.
Value metadata_of(Event event, Arena& arena) {
  return event.metadata(arena);
}

class UnchangedGuard final : public Step {
 public:
  explicit UnchangedGuard(StepPtr step) : step_(std::move(step)) {}

  void cancel() override { step_->cancel(); }

  void prepare(std::span<Event* const> events) override {
    twins_.clear();
    queue_.clear();
    arena_.reset();
    for (Event* const event : events) {
      queue_.push_back(event);
      const auto columns = row_of_change(event->value).fields();
      if (std::ranges::none_of(columns, is_unchanged, &Field::value)) continue;
      Twins& twins = twins_[event];
      twins.probe = event->with_value(event->value.clone(arena_), arena_);
      twins.again = event->with_value(event->value.clone(arena_), arena_);
      for (const Field& column : columns) {
        if (is_unchanged(column.value)) twins.columns.append(arena_, column.name, column.value);
      }
      for (Field& column : row_of_change(twins.probe.value).fields()) {
        if (is_unchanged(column.value)) disguise(column.value, arena_);
      }
      queue_.insert(queue_.end(), {&twins.probe, &twins.again});
    }
    step_->prepare(queue_);
  }

  Result<void> apply(Event& event, Arena& arena, Events& out) override {
    const std::size_t first = out.size();
    SLUICE_CHECK(step_->apply(event, arena, out));
    const auto found = twins_.find(&event);
    if (found == twins_.end()) return {};
    Twins& twins = found->second;
    Events probed;
    Events again;
    SLUICE_CHECK(step_->apply(twins.probe, arena, probed));
    SLUICE_CHECK(step_->apply(twins.again, arena, again));
    // The arrays share the objects of the outputs, so those are repaired in place.
    const auto payloads = [&](std::span<const Event> outputs) {
      Value all = Value::array();
      for (const Event& output : outputs) all.push(arena, output.value);
      return all;
    };
    Value real = payloads(std::span(out).subspan(first));
    SLUICE_CHECK(restore_placeholders(twins.columns, "", real, payloads(probed), payloads(again)));
    for (std::size_t i = 0; i < std::min({out.size() - first, probed.size(), again.size()}); ++i) {
      if (follows_probe(metadata_of(out[first + i], arena), metadata_of(probed[i], arena), metadata_of(again[i], arena)))
        return fail(depends_on_placeholder("the key, timestamp or a header", twins.columns));
    }
    return {};
  }

 private:
  struct Twins {
    Value columns = Value::object();  // the placeholders by name
    Event probe{};
    Event again{};
  };

  StepPtr step_;
  Arena arena_;
  std::map<const Event*, Twins> twins_;
  std::vector<Event*> queue_;
};

}  // namespace

StepPtr guard_unchanged(StepPtr step) {
  return std::make_unique<UnchangedGuard>(std::move(step));
}

}  // namespace sluice::transform
