// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include <sluice/json_writer.hpp>

namespace sluice::elasticsearch_sink {

// An object with one member, whose value is the JSON text `value`.
[[nodiscard]] inline std::string object_with(std::string_view name, std::string_view value) {
  std::string object;
  JsonWriter(object).begin_object().key(name).raw(value).end_object();
  return object;
}

// Copies the members of `object` whose names `keeps` accepts into the open object.
template <typename Keeps>
void copy_members(JsonValue object, const Keeps& keeps, JsonWriter& json) {
  for (const JsonValue member : object) {
    if (keeps(member.key())) json.key(member.key()).value(member);
  }
}

}  // namespace sluice::elasticsearch_sink
