// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "ddl/shape.hpp"
#include "ddl/tokens.hpp"

namespace sluice::mysql_cdc {

// A constant in a statement, or CURRENT_TIMESTAMP without a fraction.
struct Literal {
  enum class Kind : std::uint8_t { kExpression, kNull, kNumber, kString, kBits, kHex, kNow };

  Kind kind = Kind::kExpression;
  std::string text = {};  // only the digits of kBits and kHex
};

// Reads a constant, also in parentheses. Anything else gives Kind::kExpression.
[[nodiscard]] Literal take_literal(Tokens& in);

// The value that the column stores for a constant other than NULL, in the format of a Row. Nothing if the server would round or cut it, or
// if it depends on the session.
[[nodiscard]] std::optional<std::string> stored_value(const DeclaredColumn& column, const Literal& literal);
// The value that existing rows get in a new NOT NULL column without a default. Nothing if it is not known.
[[nodiscard]] std::optional<std::string> implicit_value(const DeclaredColumn& column);
// Whether an integer column can hold the number.
[[nodiscard]] bool holds_integer(const Column& column, std::int64_t number);

}  // namespace sluice::mysql_cdc
