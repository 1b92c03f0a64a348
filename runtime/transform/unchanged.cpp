// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/unchanged.hpp"

#include <algorithm>

#include "sdk/src/unavailable_value.hpp"

namespace sluice::transform {

bool is_unchanged(const Value& value) {
  if (value.is(Kind::kArray)) return detail::is_unavailable_array(value.items());
  if (value.fields().size() == 1) return detail::is_unavailable_member(value.fields()[0].name, value.fields()[0].value.text());
  return detail::is_unavailable_text(value.text());
}

Value unchanged_placeholder() {
  return Value::string(detail::kUnavailableText);
}

void UnchangedList::read(const Value& event, Arena& arena) {
  const Value* const list = event.find("unchanged");
  const Value* const row = list == nullptr ? nullptr : event.find("after");
  if (row == nullptr || event.find("op") == nullptr) return;
  for (const Field& column : row->fields()) {
    if (!is_unchanged(column.value)) continue;
    const bool listed = std::ranges::count(list->items(), column.name, &Value::text) > 0;
    if (!listed) lookalikes_.append(arena, column.name, {});
    present_ = present_ || listed;
  }
}

void UnchangedList::update(Value& event, Arena& arena) const {
  const Value* const row = present_ ? event.find("after") : nullptr;
  if (row == nullptr || event.find("op") == nullptr) return;
  Value list = Value::array();
  for (const Field& column : row->fields()) {
    if (is_unchanged(column.value) && lookalikes_.find(column.name) == nullptr) list.push(arena, Value::string(column.name));
  }
  if (!list.items().empty() || event.find("unchanged") != nullptr) event.set(arena, "unchanged", list);
}

}  // namespace sluice::transform
