// SPDX-License-Identifier: Apache-2.0
// The expressions of defaults, checks and indexes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/cutover/schema.hpp"
#include "connectors/lib/sql/tokens/tokens.hpp"

namespace sluice::cutover {

[[nodiscard]] inline const sql::Syntax& syntax_of(Dialect dialect) {
  return dialect == Dialect::kMysql ? sql::kPrintedByMysql : sql::kPrintedByPostgres;
}

struct Expression {
  enum class Kind : std::uint8_t { kColumn, kNumber, kString, kBytes, kBits, kKeyword, kCall, kOperator, kCast, kArray };

  Kind kind = Kind::kKeyword;
  std::string text = {};  // a name or value, a function, keyword or operator in lower case, or the type of a cast
  std::vector<Expression> operands = {};

  // Nothing if the text has syntax that this parser does not know.
  [[nodiscard]] static std::optional<Expression> parse(std::string_view text, Dialect dialect);

  // The literal that the expression is, apart from a cast. Null if it is anything else.
  [[nodiscard]] const Expression* constant() const;
  [[nodiscard]] bool uses_column(std::string_view name) const;
};

}  // namespace sluice::cutover
