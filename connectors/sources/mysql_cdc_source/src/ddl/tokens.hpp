// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <vector>

#include "binlog/column.hpp"

namespace sluice::mysql_cdc {

struct Token {
  enum class Kind : std::uint8_t { kWord, kQuotedName, kString, kSymbol };

  Kind kind = Kind::kSymbol;
  std::string text = {};  // without quotes

  // Compares a keyword in lower case, or a symbol.
  [[nodiscard]] bool is(std::string_view word) const;
};

// Splits UTF-8 SQL, up to `count_max` tokens. Comments are dropped, except those that the server executes.
[[nodiscard]] std::vector<Token> tokenize(std::string_view text, std::uint64_t sql_mode = 0, std::size_t count_max = SIZE_MAX);

// A position in a list of tokens. Reading past the end gives empty results.
class Tokens {
 public:
  using Words = std::initializer_list<std::string_view>;

  explicit Tokens(std::span<const Token> tokens) : rest_(tokens) {}

  [[nodiscard]] bool empty() const { return rest_.empty(); }
  [[nodiscard]] bool at(Words any_of) const;
  // Moves past a sequence of words, which are separated by spaces, if it comes next.
  bool accept(std::string_view phrase);
  bool accept_any(Words phrases);
  // Moves past the first occurrence outside parentheses, if there is one.
  bool skip_past(std::string_view phrase);
  // Moves to the start of that occurrence instead.
  bool skip_to(std::string_view phrase);
  // The tokens up to that occurrence, or all.
  [[nodiscard]] Tokens before(std::string_view phrase) const;
  [[nodiscard]] bool has(Words phrases) const;
  [[nodiscard]] bool has_nested(std::string_view word) const;

  // An empty symbol at the end.
  [[nodiscard]] const Token& peek() const;
  std::string take();
  TableName take_table(std::string_view default_database);
  // The contents of the parentheses that come next.
  Tokens take_group();
  // The rest, split at the commas outside parentheses.
  [[nodiscard]] std::vector<Tokens> items() const;

 private:
  void skip();

  std::span<const Token> rest_;
};

// Reads a type such as `decimal(10,2)`, `int(11) unsigned` or `enum('a','b')`.
[[nodiscard]] Column take_type(Tokens& in);
// The same after the name of the type, which is `base` in lower case.
[[nodiscard]] Column take_type_arguments(std::string_view base, Tokens& in);

}  // namespace sluice::mysql_cdc
