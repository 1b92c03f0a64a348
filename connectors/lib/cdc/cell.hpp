// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace sluice::blocks {
enum class Encoding : std::uint8_t;
}  // namespace sluice::blocks

namespace sluice::cdc {

// One column value in the database's text format. kUnchanged is a value that the database did not send, such as a TOAST value.
// A row has no field for a value that is kOmitted. kTyped is a typed cell of a row block, and occurs only where a reader asks for it.
struct Cell {
  enum class Kind : std::uint8_t { kNull, kUnchanged, kText, kOmitted, kTyped };
  Kind kind = Kind::kNull;
  std::string_view text = {};
  blocks::Encoding encoding = {};  // of kTyped

  friend bool operator==(const Cell&, const Cell&) = default;
};
using Tuple = std::vector<Cell>;

}  // namespace sluice::cdc
