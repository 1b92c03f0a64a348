// SPDX-License-Identifier: Apache-2.0
// The description of a table that travels with its records.
#pragma once

#include <string>
#include <vector>

#include <sluice/change/type.hpp>
#include <sluice/change_event.hpp>

namespace sluice {

struct TableColumn {
  std::string name = {};
  Type type = {};
  bool key = false;

  bool operator==(const TableColumn&) const = default;
};

// The type of a database column.
[[nodiscard]] Type type_of(const ColumnDescription& column);

}  // namespace sluice
