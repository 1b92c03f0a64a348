// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/parsers/scanner.hpp"

#include <map>
#include <utility>

namespace sluice::transform {

void group_repeated(Value& object, Arena& arena) {
  std::map<std::string_view, std::size_t> positions;
  for (const Field& field : object.fields()) {
    const auto [position, is_new] = positions.try_emplace(field.name, positions.size());
    Field& first = object.fields()[position->second];
    if (is_new) {
      first = field;
      continue;
    }
    if (!first.value.is(Kind::kArray)) first.value.push(arena, std::exchange(first.value, Value::array()));
    first.value.push(arena, field.value);
  }
  object.truncate(positions.size());
}

}  // namespace sluice::transform
