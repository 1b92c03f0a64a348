// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/columns/originals.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <map>

#include <sluice/values/storage.hpp>

#include "codec/value/json.hpp"
#include "runtime/transform/unchanged.hpp"

namespace sluice::transform {
namespace {

std::array<Value, 3> rows_of_payload(const Value& payload) {
  const Value* const before = payload.find("before");
  const Value* const after = payload.find("after");
  return {payload, before != nullptr ? *before : Value(), after != nullptr ? *after : Value()};
}

// An original is text, but a step may look into a list or compute with a number.
Value value_of_original(const Value& original, const Value& stored, Arena& arena) {
  const Value parsed = parse_json(original.text(), arena).value_or(original);
  return parsed.is_container() || (parsed.is(Kind::kNumber) && !stored.is(Kind::kString)) ? parsed : original;
}

}  // namespace

bool settings_mention(const Value& settings, std::string_view name) {
  const std::string_view text = settings.text();
  const auto is_in_word = [&](std::size_t i) {
    return i < text.size() && (text[i] == '_' || std::isalnum(static_cast<unsigned char>(text[i])) != 0);
  };
  for (std::size_t at = text.find(name); at != std::string_view::npos; at = text.find(name, at + 1)) {
    if ((at == 0 || !is_in_word(at - 1)) && !is_in_word(at + name.size())) return true;
  }
  const auto mentions = [&](const Value& child) { return settings_mention(child, name); };
  return std::ranges::any_of(settings.items(), mentions) || std::ranges::any_of(settings.fields(), mentions, &Field::value);
}

bool is_same_content(const Value& a, const Value& b) {
  const auto is_same_field = [](const Field& x, const Field& y) { return x.name == y.name && is_same_content(x.value, y.value); };
  return a.kind() == b.kind() && a.text() == b.text() && std::ranges::equal(a.items(), b.items(), is_same_content) &&
         std::ranges::equal(a.fields(), b.fields(), is_same_field);
}

bool Originals::take(Value& payload, Mode mode, const Value& steps, Arena& arena) {
  const auto rows = rows_of_payload(payload);
  for (std::size_t place = 0; place < rows.size(); ++place) {
    const Value& row = rows.at(place);
    std::map<std::string_view, Field*> originals;
    for (Field& field : row.fields()) {
      if (field.name.starts_with('_') && field.name.starts_with(values::kOriginalPrefix) && field.value.is(Kind::kString) &&
          !is_unchanged(field.value))
        originals.emplace(field.name, &field);
    }
    if (originals.empty()) continue;
    // Unwrapping yields the new row if there is one.
    const bool may_move = mode == Mode::kFold || &row == &rows.back() || rows.back().fields().empty();
    for (Field& column : row.fields()) {
      const auto found = originals.find(values::original_column(column.name));
      if (found == originals.end()) continue;
      Field& original = *found->second;
      const Value shown = mode == Mode::kFold ? value_of_original(original.value, column.value, arena) : column.value;
      // A mask leaves a null as it is, so only the settings show that it was meant.
      const bool is_edited = settings_mention(steps, original.name) || (mode == Mode::kHide && settings_mention(steps, column.name));
      taken_.push_back({.column = column,
                        .original = {original.name, is_edited ? Value() : original.value},
                        .shown = shown,
                        .place = place,
                        .may_move = may_move});
      column.value = shown.clone(arena);
      original.value = {};
    }
  }
  return !taken_.empty();
}

void Originals::restore(Value& payload) const {
  if (taken_.empty()) return;
  const auto rows = rows_of_payload(payload);
  for (std::size_t place = 0; place < rows.size(); ++place) {
    const Value& row = rows.at(place);
    std::map<std::string_view, Value*> fields;
    for (Field& field : row.fields()) fields.emplace(field.name, &field.value);
    for (const Taken& taken : taken_) {
      if (place != taken.place && (place != 0 || !taken.may_move)) continue;
      const auto column = fields.find(taken.column.name);
      if (column == fields.end() || !is_same_content(*column->second, taken.shown)) continue;
      *column->second = taken.column.value;
      const auto original = fields.find(taken.original.name);
      if (original != fields.end() && original->second->is(Kind::kNull)) *original->second = taken.original.value;
    }
  }
}

}  // namespace sluice::transform
