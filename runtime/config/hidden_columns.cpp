// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/hidden_columns.hpp"

#include <algorithm>
#include <vector>

#include "runtime/transform/hiding/hiding_step.hpp"

namespace sluice::config {
namespace {

// One path of a step. Each member is a dotted path with a final dot, and is cut off before an index or wildcard.
struct HiddenPlaces {
  std::size_t step = 0;
  std::string_view row{};  // the prefix of a column in this step's paths
  std::optional<std::string> column{};
  std::optional<std::string> in_document{};
};

HiddenPlaces hidden_places(const transform::HidingStep& step, const transform::FieldRoute& route, bool is_unwrapped) {
  std::string path;
  for (const transform::Path::Segment& segment : route) {
    if (segment.type != transform::Path::Segment::Type::kName) break;
    path += segment.name + '.';
  }
  const auto strip = [&path](std::string_view prefix) { return path.starts_with(prefix) && (path.erase(0, prefix.size()), true); };
  HiddenPlaces places{.row = is_unwrapped ? "" : "after."};
  const bool is_in_row = strip(places.row) || path.empty();
  if (strip("doc.")) {
    // Deleting the whole document leaves a table of the declared columns.
    if (route.back().name != "doc" || !path.empty() || step.kind != transform::HidingStep::Kind::kDelete) places.in_document = path;
    return places;
  }
  if (is_in_row) places.column = path;
  if (!is_unwrapped || path.empty()) places.in_document = path;
  return places;
}

std::vector<HiddenPlaces> all_hidden_places(std::span<const transform::Value> steps) {
  std::vector<HiddenPlaces> found;
  bool is_unwrapped = false;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const transform::Value* const type = steps[i].find("type");
    is_unwrapped = is_unwrapped || (type != nullptr && type->text() == "unwrap_envelope");
    const auto step = transform::HidingStep::read(steps, i);
    if (!step) continue;
    for (const transform::HidingStep::Field& field : step->fields)
      found.emplace_back(hidden_places(*step, field.route, is_unwrapped)).step = i;
  }
  return found;
}

}  // namespace

std::optional<UnhiddenCopy> find_unhidden_copy(std::span<const transform::Value> steps, const transform::Value& columns) {
  constexpr std::string_view kPathKeyword = " from ";
  const std::vector<HiddenPlaces> hidden = all_hidden_places(steps);
  const auto first_hiding = [&](auto place, const std::string& path) {
    return std::ranges::find_if(hidden, [&](const HiddenPlaces& each) {
      const std::optional<std::string>& own = each.*place;
      return own && (own->starts_with(path + '.') || (path + '.').starts_with(*own));
    });
  };
  for (const transform::Field& entry : columns.fields()) {
    const std::string name(entry.name.substr(entry.name.rfind('.') + 1));
    const std::size_t keyword = entry.value.text().find(kPathKeyword);
    const std::string path(keyword == std::string_view::npos ? name : entry.value.text().substr(keyword + kPathKeyword.size()));
    // A step's path passes through an array without an index.
    std::string outer = path;
    for (std::size_t dot = outer.find('.'); dot != std::string::npos; dot = outer.find('.', dot + 1)) {
      if (outer.find_first_not_of("0123456789", dot + 1) == outer.find('.', dot + 1)) outer.resize(dot);
    }
    const auto in_column = first_hiding(&HiddenPlaces::column, name);
    const auto in_document = first_hiding(&HiddenPlaces::in_document, outer);
    if ((in_column == hidden.end()) == (in_document == hidden.end())) continue;
    const HiddenPlaces& other = *std::min(in_column, in_document);
    return UnhiddenCopy{.step = other.step, .field = std::string(other.row) + (in_column == hidden.end() ? name : "doc." + outer)};
  }
  return std::nullopt;
}

}  // namespace sluice::config
