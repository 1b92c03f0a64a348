// SPDX-License-Identifier: Apache-2.0
// Exact comparison and conversion of JSON numbers of any size.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sluice::transform {

// digits × 10^exponent. `digits` has no leading or trailing zeros, and is empty for zero.
struct Decimal {
  bool negative = false;
  std::string digits{};
  std::int64_t exponent = 0;

  // `literal` must be a JSON number.
  [[nodiscard]] static Decimal parse(std::string_view literal);
  // Plain digits with a sign. Empty if the number has a fraction or more than 1000 digits.
  [[nodiscard]] std::optional<std::string> whole() const;

  bool operator==(const Decimal& other) const = default;
  std::strong_ordering operator<=>(const Decimal& other) const;
};

// The JSON form of a number that may have white space around it, a plus sign, leading zeros or no digit before its point.
[[nodiscard]] std::optional<std::string> normalize_number(std::string_view text);

}  // namespace sluice::transform
