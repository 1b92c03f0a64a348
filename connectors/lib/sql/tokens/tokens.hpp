// SPDX-License-Identifier: Apache-2.0
// The one tokenizer of SQL. It reads a statement from MySQL's binary log, and a definition that a server prints.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::sql {

struct Token {
  enum class Kind : std::uint8_t { kWord, kQuotedName, kString, kNumber, kBytes, kBits, kSymbol, kComment };

  Kind kind = Kind::kSymbol;
  std::string text = {};           // without quotes and escapes; the bytes of a hexadecimal literal
  std::string_view spelling = {};  // in the input

  [[nodiscard]] bool is_name() const { return kind == Kind::kWord || kind == Kind::kQuotedName; }
  // Compares a keyword without ASCII case, or a symbol.
  [[nodiscard]] bool is(std::string_view word) const;
};

struct Syntax {
  std::string_view name_quotes;
  std::string_view string_quotes;
  bool has_escapes = false;  // a backslash in a string
  // A server quotes a name such as 1e3, so its literals, operators and comments are each one token. An unclosed quote is a symbol.
  // A client's statement has only words, quoted texts and symbols of one character. Its comments are dropped, unless MySQL executes them.
  bool is_printed = false;

  // A statement as a client has sent it to MySQL.
  [[nodiscard]] static Syntax mysql_statement(std::uint64_t sql_mode = 0);
};

inline constexpr Syntax kPrintedByMysql{.name_quotes = "`", .string_quotes = "'", .has_escapes = true, .is_printed = true};
inline constexpr Syntax kPrintedByPostgres{.name_quotes = "\"", .string_quotes = "'", .is_printed = true};

// Splits UTF-8 SQL, up to `count_max` tokens. Their spellings refer to `text`.
[[nodiscard]] std::vector<Token> tokenize(std::string_view text, const Syntax& syntax, std::size_t count_max = SIZE_MAX);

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
  const Token& take();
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

}  // namespace sluice::sql
