// SPDX-License-Identifier: Apache-2.0
// What the direct conversions of a block's cells share. Each setter returns whether the column holds the value.
#pragma once

#include <array>
#include <cstdint>
#include <cstring>

#include <sluice/values/numbers.hpp>

#include "connectors/lib/parquet/row.hpp"

namespace sluice::parquet {

// Whether no value can change the column's type, and its values have no special notation.
[[nodiscard]] inline bool has_fixed_type(const Column& column) {
  return !column.notation && !column.is_guess && column.origin != Origin::kInferred && column.origin != Origin::kConnect;
}

inline constexpr auto kDecimalPowers = [] {
  std::array<values::Int128, kDecimalDigitsMax + 1> powers{1};
  for (std::size_t i = 1; i < powers.size(); ++i) powers[i] = powers[i - 1] * 10;
  return powers;
}();

[[nodiscard]] inline values::Int128 decimal_power(int exponent) {
  return kDecimalPowers.at(static_cast<std::size_t>(exponent));
}

// A narrower column takes the low bytes.
bool set_fixed(auto value, Cell& cell) {
  std::memcpy(cell.fixed.data(), &value, sizeof value);
  return true;
}

}  // namespace sluice::parquet
