// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sluice::sql {

// A finite number without its sign: 0.`digits` times ten to the power of `whole`.
struct Decimal {
  std::string digits = {};
  std::int64_t whole = 0;

  [[nodiscard]] std::int64_t scale() const { return std::ssize(digits) - whole; }
  bool operator==(const Decimal&) const = default;
};

// Reads a number with an optional minus sign, point and exponent.
[[nodiscard]] std::optional<Decimal> parse_decimal(std::string_view text);

}  // namespace sluice::sql
