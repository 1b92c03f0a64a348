// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/hiding/hiding_step.hpp"

#include <algorithm>
#include <ranges>

#include "runtime/transform/columns/column_edit.hpp"
#include "runtime/transform/columns/originals.hpp"

namespace sluice::transform {
namespace {

std::string_view step_setting(const Value& step, std::string_view key) {
  const Value* const value = step.find(key);
  return value != nullptr ? value->text() : std::string_view();
}

// An invalid path has no segments.
FieldRoute parsed_route(std::string_view text) {
  Options unused(Value::object(), "");
  const Path path(text, unused, "fields", Path::Matches::kMany);
  return {path.segments().begin(), path.segments().end()};
}

bool replaces_record_key(const Value& step) {
  const auto writes_key = [](const Field& option) { return option.value.find("$key") != nullptr; };
  return step_setting(step, "type") == "set_key" || std::ranges::any_of(step.fields(), writes_key);
}

void trace_field(HidingStep::Field& field, std::span<const Value> earlier) {
  FieldRoute route = field.route;
  for (const Value& step : std::views::reverse(earlier)) {
    const std::string_view type = step_setting(step, "type");
    if (type != "rename_fields" && type != "add_fields") continue;
    std::vector<ColumnEdit> edits;
    read_column_edits(step, edits);
    for (const ColumnEdit& edit : std::views::reverse(edits)) {
      const bool always_writes = edit.action == ColumnEdit::Action::kWrite && !step_setting(step, "mode").starts_with("if_");
      field.is_added = field.is_added || (always_writes && covers(edit.field, route));
      if (edit.action != ColumnEdit::Action::kRename || !covers(edit.others.front(), route)) continue;
      route.erase(route.begin(), route.begin() + std::ssize(edit.others.front()));
      route.insert(route.begin(), edit.field.begin(), edit.field.end());
      field.former.push_back(route);
    }
  }
}

}  // namespace

std::optional<HidingStep> HidingStep::read(std::span<const Value> steps, std::size_t index) {
  const std::string_view type = step_setting(steps[index], "type");
  const Value* const list = steps[index].find("fields");
  if ((type != "mask" && type != "hash" && type != "delete_fields") || list == nullptr) return std::nullopt;
  const std::span<const Value> earlier = steps.first(index);
  const std::span<const Value> later = steps.subspan(index + 1);
  const Kind replacing = type == "mask" ? Kind::kMask : Kind::kHash;
  HidingStep step{.kind = type == "delete_fields" ? Kind::kDelete : replacing,
                  .pattern = step_setting(steps[index], "pattern"),
                  .key_is_replaced_earlier = std::ranges::any_of(earlier, replaces_record_key),
                  .key_is_replaced_later = std::ranges::any_of(later, replaces_record_key),
                  .key_is_read_later = std::ranges::any_of(later, [](const Value& other) { return settings_mention(other, "$key"); })};
  const std::span<const Value> texts = list->is(transform::Kind::kArray) ? list->items() : std::span(list, 1);
  for (std::size_t i = 0; i < texts.size(); ++i) {
    const FieldRoute route = parsed_route(texts[i].text());
    if (!texts[i].text().starts_with('$')) {
      trace_field(step.fields.emplace_back(Field{.route = route, .index = i}), earlier);
    } else if (starts_with_names(route, {"key"})) {
      step.key_fields.emplace_back(route.begin() + 1, route.end());
    }
  }
  if (step.kind == Kind::kDelete)
    std::ranges::sort(step.fields, std::greater(), [](const Field& field) { return removal_rank(field.route); });
  for (const Value& other : earlier) {
    const std::string_view field = step_setting(other, "field");
    const std::string_view target = step_setting(other, "target");
    const auto is_in_payload = [](std::string_view path) { return !path.empty() && !path.starts_with('$'); };
    if (step_setting(other, "type").starts_with("parse_") && is_in_payload(field) && is_in_payload(target) && field != "." &&
        field != target)
      step.lines.push_back({parsed_route(field), parsed_route(target)});
  }
  return step;
}

std::pair<std::size_t, std::size_t> removal_rank(Path::Segments route) {
  const bool is_item = !route.empty() && route.back().type == Path::Segment::Type::kIndex;
  return is_item ? std::pair(route.size(), route.back().index) : std::pair(kDepthMax + 1, std::size_t{0});
}

FieldRoute route_of(std::initializer_list<std::string_view> names, Path::Segments rest) {
  FieldRoute route;
  for (const std::string_view name : names) route.push_back({.name = std::string(name)});
  route.insert(route.end(), rest.begin(), rest.end());
  return route;
}

bool starts_with_names(Path::Segments route, std::initializer_list<std::string_view> names) {
  return route.size() >= names.size() && std::ranges::equal(route.first(names.size()), names, {}, &Path::Segment::name);
}

bool covers(Path::Segments outer, Path::Segments inner) {
  const auto matches = [](const Path::Segment& a, const Path::Segment& b) { return a.type == Path::Segment::Type::kEvery || a == b; };
  return outer.size() <= inner.size() && std::ranges::equal(outer, inner.first(outer.size()), matches);
}

}  // namespace sluice::transform
