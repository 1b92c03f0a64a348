// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <charconv>

#include "codec/value/decimal.hpp"
#include "codec/value/schema.hpp"

namespace sluice::format {

[[nodiscard]] inline bool is_non_finite(std::string_view text) {
  return text == "NaN" || text == "Infinity" || text == "-Infinity";
}

// The float or double nearest to `text`, which is a JSON number or satisfies is_non_finite(). Throws FormatError if it is too large.
template <typename T>
[[nodiscard]] T nearest_real(std::string_view text) {
  T number = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), number).ec == std::errc()) return number;
  const transform::Decimal exact = transform::Decimal::parse(text);
  if (exact.exponent + std::ssize(exact.digits) > 0) throw FormatError("the number is out of range");
  return exact.negative ? -T{0} : T{0};
}

}  // namespace sluice::format
