// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "connectors/lib/cutover/expression.hpp"

namespace sluice::cutover {

[[nodiscard]] std::string quoted_name(std::string_view name, Dialect dialect);
// For a session with standard_conforming_strings, or without NO_BACKSLASH_ESCAPES. The result is one line without control characters.
[[nodiscard]] std::string quoted_text(std::string_view text, Dialect dialect);
[[nodiscard]] std::string hex_of(std::string_view bytes);

// Writes an expression of one table as SQL for another. The SQL has only quoted names and values, and listed operators, functions and
// types, none of which has a side effect. Between different databases, the lists have only those that mean the same in both.
class Translator {
 public:
  Translator(const Table& from, const Table& to) : from_(from), to_(to) {}

  // Nothing if a part has no translation.
  [[nodiscard]] std::optional<std::string> sql(const Expression& expression) const;
  [[nodiscard]] std::optional<std::string> sql(std::string_view expression) const;

 private:
  using Sql = std::optional<std::string>;

  [[nodiscard]] bool is_same_dialect() const { return from_.dialect == to_.dialect; }
  [[nodiscard]] bool is_numeric(const Expression& expression) const;
  [[nodiscard]] Sql column(const std::string& name) const;
  [[nodiscard]] Sql cast(const Expression& expression, const std::string& operand) const;
  [[nodiscard]] Sql call(const Expression& expression, const std::vector<std::string>& arguments) const;
  [[nodiscard]] Sql operation(const Expression& expression, const std::vector<std::string>& operands) const;

  const Table& from_;
  const Table& to_;
};

}  // namespace sluice::cutover
