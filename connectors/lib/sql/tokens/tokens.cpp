// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/tokens/tokens.hpp"

#include <algorithm>
#include <array>
#include <optional>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

constexpr std::string_view kDigits = "0123456789";
constexpr std::string_view kHexDigits = "0123456789abcdefABCDEF";
constexpr auto kLongSymbols = std::to_array<std::string_view>(
    {"!~~*", "<=>", "->>", "#>>", "!~~", "~~*", "!~*", "::", "<>", "!=", "<=", ">=", "||", "->", "#>", "~~", "~*", "!~", "@>", "<@", "&&"});

bool is_word_character(char c) {
  return c == '_' || c == '$' || (c >= '0' && c <= '9') || (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z') ||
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
  if (size + 1 >= text.size() || ascii_lower(text[size]) != 'e') return size;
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
std::optional<Token> quoted_token(std::string_view text, std::size_t open, Token::Kind kind, const Syntax& syntax) {
  const char mark = text[open];
  const bool has_escapes = syntax.has_escapes && kind == Token::Kind::kString;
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
  if (syntax.is_printed) return std::nullopt;
  return Token{kind, std::move(value), text};
}

// Reads a literal such as b'01', x'ff' or _utf8mb4'a'.
std::optional<Token> prefixed_token(std::string_view text, std::size_t open, const Syntax& syntax) {
  const std::string prefix = lower_case(text.substr(0, open));
  std::optional<Token> token = quoted_token(text, open, Token::Kind::kString, syntax);
  if (!token || (prefix.starts_with('_') && syntax.has_escapes)) return token;  // only MySQL has both
  if (prefix == "b" && end_of(token->text, "01", 0) == token->text.size()) return Token{Token::Kind::kBits, token->text, token->spelling};
  if (prefix != "x" || end_of(token->text, kHexDigits, 0) != token->text.size()) return std::nullopt;
  return Token{Token::Kind::kBytes, bytes_of_hex(token->text), token->spelling};
}

Token first_token(std::string_view text, const Syntax& syntax) {
  const auto plain = [&](Token::Kind kind, std::size_t size) {
    return Token{kind, std::string(text.substr(0, size)), text.substr(0, size)};
  };
  if (const bool is_name = has_character(syntax.name_quotes, text[0]); is_name || has_character(syntax.string_quotes, text[0]))
    return quoted_token(text, 0, is_name ? Token::Kind::kQuotedName : Token::Kind::kString, syntax)
        .value_or(plain(Token::Kind::kSymbol, 1));
  const auto word_size = static_cast<std::size_t>(std::ranges::find_if_not(text, is_word_character) - text.begin());
  if (!syntax.is_printed) return word_size > 0 ? plain(Token::Kind::kWord, word_size) : plain(Token::Kind::kSymbol, 1);
  if (text.starts_with("/*")) return plain(Token::Kind::kComment, std::min(text.find("*/", 2), text.size()) + 2);
  if (const std::size_t size = text.starts_with("0x") ? end_of(text, kHexDigits, 2) : 0; size > 2) {
    return {Token::Kind::kBytes, bytes_of_hex(text.substr(2, size - 2)), text.substr(0, size)};
  }
  if (const std::size_t size = number_size(text); size > 0) return plain(Token::Kind::kNumber, size);
  if (word_size > 0) {
    const Token word = plain(Token::Kind::kWord, word_size);
    return text.substr(word_size).starts_with('\'') ? prefixed_token(text, word_size, syntax).value_or(word) : word;
  }
  const auto* const symbol = std::ranges::find_if(kLongSymbols, [&](std::string_view known) { return text.starts_with(known); });
  return plain(Token::Kind::kSymbol, symbol == kLongSymbols.end() ? 1 : symbol->size());
}

// MySQL removes the exclamation mark from a comment that it has not executed.
bool skip_comment(std::string_view& text, bool& in_executed) {
  const auto skip_to = [&](std::size_t position) { text.remove_prefix(std::min(position, text.size())); };
  if (text.starts_with("/*!") || text.starts_with("/*M!")) {
    skip_to(text.find_first_not_of("0123456789", text.find('!') + 1));
    in_executed = true;
  } else if (in_executed && text.starts_with("*/")) {
    skip_to(2);
    in_executed = false;
  } else if (text.starts_with("/*")) {
    skip_to(text.find("*/", 2));
    skip_to(2);
  } else if (text.front() == '#' || (text.starts_with("--") && (text.size() == 2 || static_cast<unsigned char>(text[2]) <= ' '))) {
    skip_to(text.find('\n'));
  } else {
    return false;
  }
  return true;
}

}  // namespace

bool Token::is(std::string_view word) const {
  return (kind == Token::Kind::kWord || kind == Token::Kind::kSymbol) && same_ignoring_case(text, word);
}

Syntax Syntax::mysql_statement(std::uint64_t sql_mode) {
  constexpr std::uint64_t kAnsiQuotes = 1U << 2U;
  constexpr std::uint64_t kNoBackslashEscapes = 1U << 20U;
  return {.name_quotes = (sql_mode & kAnsiQuotes) != 0 ? "`\"" : "`",
          .string_quotes = "'\"",
          .has_escapes = (sql_mode & kNoBackslashEscapes) == 0};
}

std::vector<Token> tokenize(std::string_view text, const Syntax& syntax, std::size_t count_max) {
  std::vector<Token> tokens;
  for (bool in_executed = false; !text.empty() && tokens.size() < count_max;) {
    if (syntax.is_printed ? has_character(" \t\r\n", text[0]) : static_cast<unsigned char>(text[0]) <= ' ') {
      text.remove_prefix(1);
    } else if (syntax.is_printed || !skip_comment(text, in_executed)) {
      text.remove_prefix(tokens.emplace_back(first_token(text, syntax)).spelling.size());
    }
  }
  return tokens;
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

bool Tokens::at(Words any_of) const {
  return Tokens(*this).accept_any(any_of);
}

bool Tokens::accept_any(Words phrases) {
  return std::ranges::any_of(phrases, [this](std::string_view phrase) { return accept(phrase); });
}

bool Tokens::skip_to(std::string_view phrase) {
  Tokens ahead = *this;
  while (!ahead.empty() && !ahead.at({phrase})) {
    if (ahead.peek().is("(")) {
      ahead.take_group();
    } else {
      ahead.take();
    }
  }
  if (!ahead.empty()) *this = ahead;
  return !ahead.empty();
}

bool Tokens::skip_past(std::string_view phrase) {
  return skip_to(phrase) && accept(phrase);
}

Tokens Tokens::before(std::string_view phrase) const {
  Tokens ahead = *this;
  return ahead.skip_to(phrase) ? Tokens(rest_.first(rest_.size() - ahead.rest_.size())) : *this;
}

bool Tokens::has(Words phrases) const {
  return std::ranges::any_of(phrases, [this](std::string_view phrase) { return Tokens(*this).skip_past(phrase); });
}

bool Tokens::has_nested(std::string_view word) const {
  return std::ranges::any_of(rest_, [&](const Token& token) { return token.is(word); });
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
    in.rest_ = in.rest_.subspan(items.emplace_back(in.before(",")).rest_.size());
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

}  // namespace sluice::sql
