// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <vector>

namespace sluice::sql {

// The key's columns in the key's order, from any kind of column description.
template <typename Described>
[[nodiscard]] std::vector<Described> ordered_key(const std::vector<Described>& columns) {
  std::vector<Described> key;
  for (const Described& column : columns) {
    if (column.key) key.insert(std::ranges::upper_bound(key, column.key_position, {}, &Described::key_position), column);
  }
  return key;
}

}  // namespace sluice::sql
