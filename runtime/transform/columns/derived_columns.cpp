// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/columns/derived_columns.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/change/headers.hpp>

#include "codec/value/json.hpp"
#include "runtime/transform/steps/record_facts.hpp"
#include "sdk/src/unavailable_value.hpp"

namespace sluice::transform {
namespace {

using SortedNames = std::vector<std::string_view>;

// Null if the payload is no change event.
const Value* new_row_in(const Value& payload) {
  const Value& event = without_connect_wrapper(payload);
  return event.find("op") != nullptr ? event.find("after") : nullptr;
}

void add_sorted_name(SortedNames& names, std::string_view name) {
  if (const auto at = std::ranges::lower_bound(names, name); at == names.end() || *at != name) names.insert(at, name);
}

SortedNames sorted_names_of(const Value& row) {
  SortedNames names;
  names.reserve(row.fields().size());
  for (const Field& field : row.fields()) names.push_back(field.name);
  std::ranges::sort(names);
  return names;
}

SortedNames sorted_names_in(const Value* list) {
  SortedNames names;
  for (const Value& item : list != nullptr ? list->items() : std::span<Value>()) add_sorted_name(names, item.text());
  return names;
}

Value list_of_names(const SortedNames& names, Arena& arena) {
  Value list = Value::array();
  for (const std::string_view name : names) list.push(arena, Value::string(name));
  return list;
}

}  // namespace

void DerivedColumns::read(const Event& event, std::span<const Stage> stages, Arena& arena) {
  const Value* const row = stages.empty() ? nullptr : new_row_in(event.value);
  if (row == nullptr || row->is(Kind::kNull)) return;
  const auto earlier = event.source->headers.find(detail::kDerivedHeader);
  lists_all_ = !event.source->headers.find(cdc::kTableHeader);
  if (lists_all_ && !earlier && without_connect_wrapper(event.value).find("source") == nullptr) return;
  is_needed_ = earlier || std::ranges::any_of(stages, [&](const Stage& stage) {
                 const ColumnInputs& step = stage.inputs;
                 return lists_all_ ? step.adds_columns : !step.id.empty() || step.separator || step.tests_change;
               });
  if (!earlier) return;
  const Value header = parse_json(as_text(*earlier), arena).value_or(Value());
  if (const Value* const columns = header.find("columns")) {
    for (const Field& column : columns->fields()) inputs_[column.name] = sorted_names_in(&column.value);
  }
  steps_ = sorted_names_in(header.find("steps"));
  withheld_ = sorted_names_in(header.find("withheld"));
}

void DerivedColumns::begin_step(const Stage& stage, Event& event, bool is_selected, Arena& arena) {
  if (!is_needed_) return;
  const Value* const found = new_row_in(event.value);
  const Value row = found != nullptr ? *found : Value();
  before_ = sorted_names_of(row);
  unchanged_.clear();
  for (const Field& field : row.fields()) {
    if (is_unchanged(field.value)) add_sorted_name(unchanged_, field.name);
  }
  is_selected_ = is_selected;
  const auto is_row = [](const Path& path) { return subject_of(path.text()) == PathSubject::kRow; };
  is_due_to_change_ = stage.when && stage.inputs.tests_change && stage.when->evaluate(event, arena, is_row).has_value();
  // A test of the whole column is right that it exists, or that it is unchanged.
  const auto is_guess = [&](const Path& path) {
    const Value* const value = path.is_payload() ? nullptr : path.peek(event, arena);
    if (value == nullptr || !is_unchanged(*value)) return false;
    return !is_selected || !std::ranges::binary_search(unchanged_, std::string_view(path.segments().back().name));
  };
  has_guessed_ = stage.when && !stage.inputs.id.empty() && !unchanged_.empty() && !stage.when->evaluate(event, arena, is_guess).has_value();
}

void DerivedColumns::end_step(const Stage& stage, std::span<Event> outputs, bool has_failed, Arena& arena) {
  if (!is_needed_) return;
  const ColumnInputs& step = stage.inputs;
  const auto is_read = [&](std::string_view column) {
    const auto is_source = [&](const ColumnInputs::Assignment& assignment) { return assignment.sources.has(column); };
    return step.is_program || step.read.has(column) || std::ranges::any_of(step.assignments, is_source);
  };
  const bool lacks_value = has_guessed_ || (has_failed && std::ranges::any_of(unchanged_, is_read));
  if (!step.id.empty() && !step.keeps_missing && !lacks_value && (is_selected_ || !is_due_to_change_)) add_sorted_name(steps_, step.id);
  for (const std::string_view column : unchanged_) {
    if (step.separator) add_sorted_name(withheld_, column);
  }
  for (const Event& output : outputs) {
    const Value* const row = new_row_in(output.value);
    if (row == nullptr) continue;
    Names removed;
    std::ranges::set_difference(before_, sorted_names_of(*row), std::back_inserter(removed));
    note_new_columns(step, *row, removed, arena);
    // `flatten` replaces a column with its parts, which must not count as withheld.
    if (step.separator || !(step.keeps_missing || is_due_to_change_)) continue;
    for (const std::string_view column : removed) add_sorted_name(withheld_, column);
  }
}

void DerivedColumns::note_new_columns(const ColumnInputs& step, const Value& row, const Names& removed, Arena& arena) {
  Names common;
  if (!step.id.empty()) common.push_back(step.id);
  inherit(step.read, common);
  // A program may rename columns without naming them.
  for (const std::string_view column : removed) {
    if (step.is_program) inherit(column, common);
  }
  for (Field& field : row.fields()) {
    if (std::ranges::binary_search(before_, field.name)) continue;
    Names inputs = common;
    for (const ColumnInputs::Assignment& assignment : step.assignments) {
      if (assignment.target.has(field.name)) inherit(assignment.sources, inputs);
    }
    for (std::size_t end = 0; step.separator && end < field.name.size(); ++end) {
      const std::string_view whole = field.name.substr(0, end);
      if (!field.name.substr(end).starts_with(*step.separator) || !std::ranges::binary_search(removed, whole)) continue;
      inherit(whole, inputs);
      add_sorted_name(inputs, arena.copy(fmt::format("{}{}", detail::kColumnInputPrefix, whole)));
    }
    inputs_[field.name] = std::move(inputs);
    if (has_guessed_ && step.is_constant) field.value = unchanged_placeholder();
  }
}

void DerivedColumns::inherit(const Mentions& read, Names& inputs) const {
  for (const auto& [column, own] : inputs_) {
    if (read.has(column)) inherit(column, inputs);
  }
}

void DerivedColumns::inherit(std::string_view column, Names& inputs) const {
  const auto found = inputs_.find(column);
  if (found == inputs_.end()) return;
  for (const std::string_view input : found->second) add_sorted_name(inputs, input);
}

void DerivedColumns::describe(Event& event, Arena& arena) const {
  const Value* const row = is_needed_ ? new_row_in(event.value) : nullptr;
  if (row == nullptr) return;
  Value columns = Value::object();
  for (const Field& field : row->fields()) {
    const auto found = inputs_.find(field.name);
    if (found != inputs_.end() && (lists_all_ || !found->second.empty()))
      columns.append(arena, field.name, list_of_names(found->second, arena));
  }
  Value header = Value::object();
  if (!columns.fields().empty()) header.append(arena, "columns", columns);
  if (!steps_.empty()) header.append(arena, "steps", list_of_names(steps_, arena));
  if (!withheld_.empty()) header.append(arena, "withheld", list_of_names(withheld_, arena));
  if (header.fields().empty() && !lists_all_ && !event.source->headers.find(detail::kDerivedHeader)) return;
  Value* const headers = event.metadata(arena).find("headers");
  std::string text;
  if (headers != nullptr && headers->is(Kind::kObject) && write_json(header, text))
    headers->set(arena, detail::kDerivedHeader, Value::string(arena.copy(text)));
}

}  // namespace sluice::transform
