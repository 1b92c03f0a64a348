// SPDX-License-Identifier: Apache-2.0
// Splits the SQL that a server prints for a definition.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/cutover/schema.hpp"

namespace sluice::cutover {

struct Token {
  enum class Kind : std::uint8_t { kWord, kQuotedName, kString, kNumber, kBytes, kBits, kSymbol, kComment };

  Kind kind = Kind::kSymbol;
  std::string text = {};           // without quotes and escapes; the bytes of a hexadecimal literal
  std::string_view spelling = {};  // in the input

  [[nodiscard]] bool is_name() const { return kind == Kind::kWord || kind == Kind::kQuotedName; }
  // Compares a keyword in lower case, or a symbol.
  [[nodiscard]] bool is(std::string_view word) const;
};

// The tokens refer to `text`. An unclosed quote becomes a symbol.
[[nodiscard]] std::vector<Token> tokenize(std::string_view text, Dialect dialect);

// A position in a list of tokens. Reading past the end gives empty results.
class Tokens {
 public:
  explicit Tokens(std::span<const Token> tokens) : rest_(tokens) {}

  [[nodiscard]] bool empty() const { return rest_.empty(); }
  [[nodiscard]] const Token& peek() const;
  const Token& take();
  // Moves past a sequence of words, which are separated by spaces, if it comes next.
  bool accept(std::string_view phrase);
  // The contents of the parentheses that come next, if any do.
  Tokens take_group();
  // The rest, split at the commas outside parentheses.
  [[nodiscard]] std::vector<Tokens> items() const;
  // The input from this position to `later`, or to the end.
  [[nodiscard]] std::string_view spelling_until(const Tokens& later) const;
  [[nodiscard]] std::string_view spelling() const { return spelling_until(Tokens({})); }

 private:
  std::span<const Token> rest_;
};

// Whether the text is a decimal number, with an optional minus sign and exponent.
[[nodiscard]] bool is_number(std::string_view text);

}  // namespace sluice::cutover
