// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/hidden_columns.hpp"

#include <algorithm>
#include <ranges>
#include <vector>

#include <sluice/change/collections.hpp>

#include "runtime/transform/hiding/hiding_step.hpp"

namespace sluice::config {
namespace {

// The paths in this file are names, each followed by a dot. They have no numbers, because a step passes through an array without one.
std::string without_indexes(std::string_view dotted) {
  std::string path;
  for (const auto part : std::views::split(dotted, '.')) {
    if (!std::ranges::all_of(part, [](char c) { return c >= '0' && c <= '9'; })) path.append(part.begin(), part.end()) += '.';
  }
  return path;
}

// What one entry of a step's `fields` reaches.
struct HiddenPlaces {
  std::optional<std::string> in_row{};
  std::optional<std::string> in_document{};
  bool is_partial = false;  // the paths end before an index or wildcard, so the step hides only a part of them
};

HiddenPlaces hidden_places(const transform::HidingStep& step, const transform::FieldRoute& route, std::string_view row_prefix) {
  HiddenPlaces places;
  std::string path;
  for (const transform::Path::Segment& segment : route) {
    places.is_partial = places.is_partial || segment.type != transform::Path::Segment::Type::kName;
    if (!places.is_partial) path += without_indexes(segment.name);
  }
  const auto strip = [&path](std::string_view prefix) { return path.starts_with(prefix) && (path.erase(0, prefix.size()), true); };
  const bool is_in_row = strip(row_prefix) || path.empty();
  if (strip("doc.")) {
    // Deleting the whole document leaves a table of the declared columns.
    if (places.is_partial || !path.empty() || step.kind != transform::HidingStep::Kind::kDelete) places.in_document = path;
    return places;
  }
  if (is_in_row) places.in_row = path;
  // In an envelope, the step finds the document's field by itself.
  if (!row_prefix.empty() || path.empty()) places.in_document = path;
  return places;
}

struct ValueCopy {
  std::optional<std::string> HiddenPlaces::* place;
  std::string path;
};

// Returns the part of `to` that has a value which the step hides in `from`, unless the step hides that part too.
std::optional<std::string> unhidden_part(std::span<const HiddenPlaces> hidden, const ValueCopy& from, const ValueCopy& to) {
  for (const HiddenPlaces& each : hidden) {
    const std::optional<std::string>& path = each.*from.place;
    if (!path || (!path->starts_with(from.path) && !from.path.starts_with(*path))) continue;
    std::string part = to.path + path->substr(std::min(path->size(), from.path.size()));
    const auto covers_part = [&](const HiddenPlaces& other) {
      return !other.is_partial && other.*to.place && part.starts_with(*(other.*to.place));
    };
    if (std::ranges::none_of(hidden, covers_part)) return part.substr(0, part.size() - 1);
  }
  return std::nullopt;
}

}  // namespace

std::optional<UnhiddenCopy> find_unhidden_copy(std::span<const transform::Value> steps, const transform::Value& columns) {
  std::string row_prefix = "after.";
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (const transform::Value* const type = steps[i].find("type"); type != nullptr && type->text() == "unwrap_envelope")
      row_prefix.clear();
    const auto step = transform::HidingStep::read(steps, i);
    if (!step) continue;
    std::vector<HiddenPlaces> hidden;
    for (const transform::HidingStep::Field& field : step->fields) hidden.push_back(hidden_places(*step, field.route, row_prefix));
    for (const transform::Field& entry : columns.fields()) {
      const auto declared = mongodb::ColumnSetting::split(entry.name, entry.value.text());
      const ValueCopy column{&HiddenPlaces::in_row, without_indexes(declared.name)};
      const ValueCopy field{&HiddenPlaces::in_document, without_indexes(declared.path)};
      if (const auto part = unhidden_part(hidden, field, column)) return UnhiddenCopy{i, row_prefix + *part};
      if (const auto part = unhidden_part(hidden, column, field)) return UnhiddenCopy{i, row_prefix + "doc." + *part};
    }
  }
  return std::nullopt;
}

}  // namespace sluice::config
