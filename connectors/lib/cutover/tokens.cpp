// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cutover/tokens.hpp"

#include <algorithm>
#include <array>
#include <optional>

#include "connectors/lib/sql/text.hpp"

namespace sluice::cutover {
namespace {

constexpr std::string_view kDigits = "0123456789";
constexpr std::string_view kHexDigits = "0123456789abcdefABCDEF";
constexpr auto kLongSymbols = std::to_array<std::string_view>(
    {"!~~*", "<=>", "->>", "#>>", "!~~", "~~*", "!~*", "::", "<>", "!=", "<=", ">=", "||", "->", "#>", "~~", "~*", "!~", "@>", "<@", "&&"});

bool is_word_character(char c) {
  return c == '_' || c == '$' || (c >= '0' && c <= '9') || (sql::ascii_lower(c) >= 'a' && sql::ascii_lower(c) <= 'z') ||
         static_cast<unsigned char>(c) > 0x7FU;
}

std::size_t end_of(std::string_view text, std::string_view characters, std::size_t from) {
  return std::min(text.find_first_not_of(characters, from), text.size());
}

// 0 unless the text starts with an unsigned number.
std::size_t number_size(std::string_view text) {
  std::size_t size = end_of(text, kDigits, 0);
  if (size == 0) return 0;
  if (text.substr(size).starts_with('.')) size = end_of(text, kDigits, size + 1);
  if (size + 1 >= text.size() || sql::ascii_lower(text[size]) != 'e') return size;
  const std::size_t exponent = size + (text[size + 1] == '-' || text[size + 1] == '+' ? 2 : 1);
  return end_of(text, kDigits, exponent) > exponent ? end_of(text, kDigits, exponent) : size;
}

void append_escape(char c, std::string& out) {
  using namespace std::string_view_literals;
  const std::size_t special = "0bnrtZ"sv.find(c);
  if (c == '%' || c == '_') out += '\\';
  out += special == std::string_view::npos ? c : "\0\b\n\r\t\x1a"sv[special];
}

// Reads the quoted text that starts at `open`.
std::optional<Token> quoted_token(std::string_view text, std::size_t open, Token::Kind kind, bool has_escapes) {
  const char mark = text[open];
  std::string value;
  for (std::size_t i = open + 1; i < text.size(); ++i) {
    const bool has_next = i + 1 < text.size();
    if (text[i] == '\\' && has_escapes && has_next) {
      append_escape(text[++i], value);
    } else if (text[i] != mark || (has_next && text[i + 1] == mark)) {
      value += text[i];
      if (text[i] == mark) ++i;
    } else {
      return Token{kind, std::move(value), text.substr(0, i + 1)};
    }
  }
  return std::nullopt;
}

// Reads a literal such as b'01', x'ff' or _utf8mb4'a'.
std::optional<Token> prefixed_token(std::string_view text, std::size_t open, Dialect dialect) {
  const std::string prefix = sql::lower_case(text.substr(0, open));
  std::optional<Token> token = quoted_token(text, open, Token::Kind::kString, dialect == Dialect::kMysql);
  if (!token || (prefix.starts_with('_') && dialect == Dialect::kMysql)) return token;
  if (prefix == "b" && end_of(token->text, "01", 0) == token->text.size()) return Token{Token::Kind::kBits, token->text, token->spelling};
  if (prefix != "x" || end_of(token->text, kHexDigits, 0) != token->text.size()) return std::nullopt;
  return Token{Token::Kind::kBytes, sql::bytes_of_hex(token->text), token->spelling};
}

Token first_token(std::string_view text, Dialect dialect) {
  const auto plain = [&](Token::Kind kind, std::size_t size) {
    return Token{kind, std::string(text.substr(0, size)), text.substr(0, size)};
  };
  const bool is_mysql = dialect == Dialect::kMysql;
  if (text.starts_with('\'')) return quoted_token(text, 0, Token::Kind::kString, is_mysql).value_or(plain(Token::Kind::kSymbol, 1));
  if (text.starts_with(is_mysql ? '`' : '"'))
    return quoted_token(text, 0, Token::Kind::kQuotedName, false).value_or(plain(Token::Kind::kSymbol, 1));
  if (text.starts_with("/*")) return plain(Token::Kind::kComment, std::min(text.find("*/", 2), text.size()) + 2);
  if (const std::size_t size = text.starts_with("0x") ? end_of(text, kHexDigits, 2) : 0; size > 2) {
    return {Token::Kind::kBytes, sql::bytes_of_hex(text.substr(2, size - 2)), text.substr(0, size)};
  }
  if (const std::size_t size = number_size(text); size > 0) return plain(Token::Kind::kNumber, size);
  if (const auto size = static_cast<std::size_t>(std::ranges::find_if_not(text, is_word_character) - text.begin()); size > 0) {
    const Token word = plain(Token::Kind::kWord, size);
    return text.substr(size).starts_with('\'') ? prefixed_token(text, size, dialect).value_or(word) : word;
  }
  const auto* const symbol = std::ranges::find_if(kLongSymbols, [&](std::string_view known) { return text.starts_with(known); });
  return plain(Token::Kind::kSymbol, symbol == kLongSymbols.end() ? 1 : symbol->size());
}

}  // namespace

bool Token::is(std::string_view word) const {
  return (kind == Token::Kind::kWord || kind == Token::Kind::kSymbol) && sql::same_ignoring_case(text, word);
}

std::vector<Token> tokenize(std::string_view text, Dialect dialect) {
  std::vector<Token> tokens;
  while (true) {
    text.remove_prefix(end_of(text, " \t\r\n", 0));
    if (text.empty()) return tokens;
    text.remove_prefix(tokens.emplace_back(first_token(text, dialect)).spelling.size());
  }
}

const Token& Tokens::peek() const {
  static const Token kEnd;
  return empty() ? kEnd : rest_.front();
}

const Token& Tokens::take() {
  const Token& token = peek();
  if (!empty()) rest_ = rest_.subspan(1);
  return token;
}

bool Tokens::accept(std::string_view phrase) {
  Tokens after = *this;
  while (!phrase.empty()) {
    const std::string_view word = phrase.substr(0, phrase.find(' '));
    if (!after.take().is(word)) return false;
    phrase.remove_prefix(std::min(word.size() + 1, phrase.size()));
  }
  *this = after;
  return true;
}

Tokens Tokens::take_group() {
  if (!accept("(")) return Tokens({});
  const std::span<const Token> inside = rest_;
  std::size_t size = 0;
  for (int depth = 1; !empty(); ++size) {
    const Token& token = take();
    if (token.is("(")) ++depth;
    if (token.is(")") && --depth == 0) break;
  }
  return Tokens(inside.first(size));
}

std::vector<Tokens> Tokens::items() const {
  std::vector<Tokens> items;
  for (Tokens in = *this; !in.empty(); in.take()) {
    const std::span<const Token> first = in.rest_;
    while (!in.empty() && !in.peek().is(",")) {
      if (in.peek().is("(")) {
        in.take_group();
      } else {
        in.take();
      }
    }
    items.emplace_back(first.first(first.size() - in.rest_.size()));
  }
  return items;
}

std::string_view Tokens::spelling_until(const Tokens& later) const {
  if (rest_.size() <= later.rest_.size()) return {};
  const std::string_view last = rest_[rest_.size() - later.rest_.size() - 1].spelling;
  return {rest_.front().spelling.data(), last.data() + last.size()};
}

bool is_number(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  return !text.empty() && number_size(text) == text.size();
}

}  // namespace sluice::cutover
