// SPDX-License-Identifier: Apache-2.0
#include <sluice/mirror/derived_fields.hpp>

#include <algorithm>

#include <sluice/values/storage.hpp>

#include "../../unavailable_value.hpp"

namespace sluice::mirror {
namespace {

// It bounds the state of a table whose rows have ever new fields. A SQL database allows fewer columns.
constexpr std::size_t kDerivedColumnsMax = 4096;

JsonValue json_null() {
  static JsonDocument document;
  static const JsonValue kNull = document.parse("null");
  return kNull;
}

}  // namespace

void DerivedFields::load(const RowChange& change) {
  if (change.derived == header_) return;
  JsonDocument document;
  const JsonValue header = change.derived.empty() ? JsonValue() : document.parse(change.derived);
  header_ = change.derived;
  columns_ = decode_derived_inputs(header["columns"]);
  steps_.clear();
  withheld_.clear();
  for (const JsonValue step : header["steps"]) steps_.emplace(step.text());
  for (const JsonValue column : header["withheld"]) withheld_.emplace(column.text());
}

bool DerivedFields::is_listed(const RowChange& change, std::string_view name) {
  load(change);
  return columns_.contains(name);
}

bool DerivedFields::mark(RowChange& change, const std::vector<TrackedColumn>& described) {
  bool any = false;
  auto next = described.begin();  // the fields usually have the order of the description
  for (Field& field : change.values) {
    const auto found =
        next != described.end() && next->name == field.name ? next : std::ranges::find(described, field.name, &TrackedColumn::name);
    if (found != described.end()) {
      next = found + 1;
    } else if (!field.name.starts_with(values::kOriginalPrefix) && (!described.empty() || is_listed(change, field.name))) {
      field.is_derived = any = true;
    }
  }
  return any;
}

bool DerivedFields::learn(const RowChange& change, DerivedInputs& known) {
  static const std::vector<std::string> kNoInputs;
  load(change);
  bool has_changed = false;
  for (const Field& field : change.values) {
    if (!field.is_derived) continue;
    const auto listed = columns_.find(field.name);
    const std::vector<std::string>& inputs = listed != columns_.end() ? listed->second : kNoInputs;
    const auto stored = known.find(field.name);
    if (stored != known.end() ? stored->second == inputs : known.size() >= kDerivedColumnsMax) continue;
    known[std::string(field.name)] = inputs;
    has_changed = true;
  }
  return has_changed;
}

// A step that the event does not list may have been edited or skipped, so only a listed one counts as present.
bool DerivedFields::lacks(std::string_view input) const {
  const bool is_column = input.starts_with(detail::kColumnInputPrefix);
  return is_column ? withheld_.contains(input.substr(detail::kColumnInputPrefix.size())) : !steps_.contains(input);
}

void DerivedFields::add_nulls(RowChange& change, const DerivedInputs& known) {
  const auto is_known = [&](const Field& field) { return field.is_derived && known.contains(field.name); };
  if (change.values.empty() || std::ranges::count_if(change.values, is_known) == std::ssize(known)) return;
  load(change);
  std::set<std::string_view> present;  // with the placeholders of unchanged values
  for (const JsonValue member : change.partial_row) present.insert(member.key());
  for (const Field& field : change.values) present.insert(field.name);
  for (const auto& [name, inputs] : known) {
    if (present.contains(name) || withheld_.contains(name)) continue;
    if (std::ranges::none_of(inputs, [this](const std::string& input) { return lacks(input); }))
      change.values.push_back({.name = name, .value = json_null(), .is_derived = true});
  }
}

}  // namespace sluice::mirror
