// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/worker/union_branches.hpp"

#include <sluice/base64.hpp>

#include "codec/value/type_tag.hpp"

namespace sluice::transform {

UnionBranches::UnionBranches(const Value& input, Arena& arena) : input_(input) {
  collect(input, arena);
}

bool UnionBranches::collect(const Value& value, Arena& arena) {
  bool found = false;
  for (const Value& item : value.items()) found = collect(item, arena) || found;
  for (const Field& field : value.fields()) {
    if (!collect(field.value, arena)) continue;
    members_.emplace(std::pair(&value, field.name), &field.value);
    found = true;
  }
  // In JSON, all bytes look like strings.
  const bool is_bytes = value.is(Kind::kBytes) && value.type_tag() != 0;
  const bool is_choice = (value.is(Kind::kNumber) || value.is(Kind::kString)) && (value.type_tag() & kUnionChoiceTag) != 0;
  if (!is_bytes && !is_choice) return found;
  const Spelling spelling(value.is(Kind::kNumber), is_bytes ? arena.copy(base64_encode(value.text())) : value.text());
  spellings_.emplace(&value, spelling);
  // Empty bytes say nothing about another empty string.
  if (spelling.second.empty() && (value.type_tag() & kUnionChoiceTag) == 0) return true;
  std::uint16_t& tag = tags_.try_emplace(spelling, value.type_tag()).first->second;
  if ((tag & kTypeTagMax) != (value.type_tag() & kTypeTagMax)) tag = kUnionChoiceTag;
  return true;
}

void UnionBranches::restore(Value& output) const {
  if (!spellings_.empty()) restore(&input_, output);
}

void UnionBranches::restore(const Value* before, Value& after) const {
  const std::span<Value> items = after.items();
  const bool has_same_length = before != nullptr && before->items().size() == items.size();
  for (std::size_t i = 0; i < items.size(); ++i) restore(has_same_length ? &before->items()[i] : nullptr, items[i]);
  for (Field& field : after.fields()) {
    const auto member = members_.find(std::pair(before, field.name));
    restore(member != members_.end() ? member->second : nullptr, field.value);
  }
  if (!after.is(Kind::kNumber) && !after.is(Kind::kString) && !after.is(Kind::kBytes)) return;
  const std::string base64 = after.is(Kind::kBytes) ? base64_encode(after.text()) : "";
  const Spelling spelling(after.is(Kind::kNumber), after.is(Kind::kBytes) ? base64 : after.text());
  if (const auto old = spellings_.find(before); old != spellings_.end() && old->second == spelling) {
    after.set_type_tag(old->first->type_tag());
  } else if (const auto moved = tags_.find(spelling); moved != tags_.end()) {
    after.set_type_tag(moved->second);
  }
}

}  // namespace sluice::transform
