// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace sluice::postgres {

// One column value in PostgreSQL's text format. kUnchanged is a TOAST value that logical decoding did not send.
struct Cell {
  enum class Kind : std::uint8_t { kNull, kUnchanged, kText };
  Kind kind = Kind::kNull;
  std::string_view text = {};

  friend bool operator==(const Cell&, const Cell&) = default;
};
using Tuple = std::vector<Cell>;

}  // namespace sluice::postgres
