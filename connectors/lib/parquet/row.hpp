// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/parquet/schema.hpp"

namespace sluice::parquet {

using SchemaPtr = std::shared_ptr<const Schema>;

// One value in the form that its column stores.
struct Cell {
  ColumnId column = kRoot;
  bool is_null = false;
  std::array<char, 16> fixed{};  // a value of fixed width, at the front
  std::string_view bytes{};      // any other scalar
};

struct Misfit {
  ColumnId column = kRoot;
  values::Fit fit = values::Fit::kExact;
};

// The values of one record in document order, each container before its content. A struct's null members are left out.
// Cells point into the JSON document and into `decoded`.
struct Row {
  std::vector<Cell> cells{};
  std::deque<std::string> decoded{};
  std::vector<Misfit> misfits{};
};

}  // namespace sluice::parquet
