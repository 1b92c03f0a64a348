// SPDX-License-Identifier: Apache-2.0
// Decimals in the form of Java's BigDecimal: a big-endian two's complement integer and a scale. Everything here throws FormatError.
#pragma once

#include <cstdint>

#include "codec/value/schema.hpp"

namespace sluice::format {

inline constexpr std::int64_t kDecimalDigitsMax = 1000;

// The number `bytes` × 10^-scale, without an exponent.
[[nodiscard]] Value decode_unscaled(std::string_view bytes, std::int64_t scale, Arena& arena);

struct Unscaled {
  std::string bytes{};  // as few as possible
  std::int64_t precision = 0;
};
// `literal` × 10^scale. The precision is above kDecimalDigitsMax if that is not an integer within the limit.
[[nodiscard]] Unscaled encode_unscaled(std::string_view literal, std::int64_t scale);
// The scale that keeps every digit of `literal`, trailing zeros included.
[[nodiscard]] std::int64_t scale_of_literal(std::string_view literal);

}  // namespace sluice::format
