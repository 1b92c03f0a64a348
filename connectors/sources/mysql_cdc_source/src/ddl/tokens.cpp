// SPDX-License-Identifier: Apache-2.0
#include "ddl/tokens.hpp"

#include <algorithm>
#include <array>

#include "binlog/bytes.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr std::uint64_t kAnsiQuotes = 1U << 2U;
constexpr std::uint64_t kNoBackslashEscapes = 1U << 20U;

bool is_word_byte(char c) {
  const char lower = sql::ascii_lower(c);
  return (lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '$' || static_cast<unsigned char>(c) >= 0x80;
}

std::string take_quoted(std::string_view& text, bool has_escapes) {
  const char mark = text.front();
  std::string value;
  std::size_t i = 1;
  for (; i < text.size(); ++i) {
    char c = text[i];
    if (c == mark) ++i;
    if (c == mark && (i == text.size() || text[i] != mark)) break;
    if (c == '\\' && has_escapes && i + 1 < text.size()) {
      const std::size_t special = std::string_view("nrtbZ0").find(text[++i]);
      if (text[i] == '%' || text[i] == '_') value += '\\';
      c = special == std::string_view::npos ? text[i] : "\n\r\t\b\x1a"[special];
    }
    value += c;
  }
  text.remove_prefix(i);
  return value;
}

// The server removes the exclamation mark from a comment that it has not executed.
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
  return (kind == Kind::kWord || kind == Kind::kSymbol) && std::ranges::equal(text, word, {}, sql::ascii_lower);
}

std::vector<Token> tokenize(std::string_view text, std::uint64_t sql_mode, std::size_t count_max) {
  std::vector<Token> tokens;
  for (bool in_executed = false; !text.empty() && tokens.size() < count_max;) {
    if (skip_comment(text, in_executed)) continue;
    const char c = text.front();
    if (c == '`' || (c == '"' && (sql_mode & kAnsiQuotes) != 0)) {
      tokens.push_back({Token::Kind::kQuotedName, take_quoted(text, /*has_escapes=*/false)});
    } else if (c == '\'' || c == '"') {
      tokens.push_back({Token::Kind::kString, take_quoted(text, (sql_mode & kNoBackslashEscapes) == 0)});
    } else if (is_word_byte(c)) {
      tokens.push_back({Token::Kind::kWord, std::string(text.begin(), std::ranges::find_if_not(text, is_word_byte))});
      text.remove_prefix(tokens.back().text.size());
    } else {
      if (c > ' ') tokens.push_back({Token::Kind::kSymbol, std::string(1, c)});
      text.remove_prefix(1);
    }
  }
  return tokens;
}

bool Tokens::at(Words any_of) const {
  return Tokens(*this).accept_any(any_of);
}

bool Tokens::accept(std::string_view phrase) {
  std::size_t count = 0;
  while (!phrase.empty()) {
    if (count == rest_.size() || !rest_[count].is(take_until(phrase, ' '))) return false;
    ++count;
  }
  rest_ = rest_.subspan(count);
  return true;
}

bool Tokens::accept_any(Words phrases) {
  return std::ranges::any_of(phrases, [this](std::string_view phrase) { return accept(phrase); });
}

void Tokens::skip() {
  for (int depth = 0; !empty();) {
    depth += rest_.front().is("(") ? 1 : rest_.front().is(")") ? -1 : 0;
    rest_ = rest_.subspan(1);
    if (depth <= 0) return;
  }
}

bool Tokens::skip_to(std::string_view phrase) {
  for (Tokens ahead = *this; !ahead.empty(); ahead.skip()) {
    if (!ahead.at({phrase})) continue;
    *this = ahead;
    return true;
  }
  return false;
}

bool Tokens::skip_past(std::string_view phrase) {
  return skip_to(phrase) && accept(phrase);
}

Tokens Tokens::before(std::string_view phrase) const {
  Tokens ahead = *this;
  return ahead.skip_to(phrase) ? Tokens(rest_.first(rest_.size() - ahead.rest_.size())) : *this;
}

const Token& Tokens::peek() const {
  static const Token kEnd;
  return empty() ? kEnd : rest_.front();
}

bool Tokens::has(Words phrases) const {
  return std::ranges::any_of(phrases, [this](std::string_view phrase) { return Tokens(*this).skip_past(phrase); });
}

bool Tokens::has_nested(std::string_view word) const {
  return std::ranges::any_of(rest_, [&](const Token& token) { return token.is(word); });
}

std::string Tokens::take() {
  if (empty()) return "";
  std::string text = rest_.front().text;
  rest_ = rest_.subspan(1);
  return text;
}

TableName Tokens::take_table(std::string_view default_database) {
  accept(".");
  std::string first = take();
  return accept(".") ? TableName{std::move(first), take()} : TableName{std::string(default_database), std::move(first)};
}

Tokens Tokens::take_group() {
  const auto before = rest_;
  if (at({"("})) skip();
  const std::size_t count = before.size() - rest_.size();
  return Tokens(count < 2 ? before.first(0) : before.subspan(1, count - 2));
}

std::vector<Tokens> Tokens::items() const {
  std::vector<Tokens> found;
  for (Tokens ahead = *this; !ahead.empty();) {
    const auto start = ahead.rest_;
    const bool more = ahead.skip_past(",");
    found.emplace_back(more ? start.first(start.size() - ahead.rest_.size() - 1) : start);
    if (!more) break;
  }
  return found;
}

Column take_type(Tokens& in) {
  const std::string base = lower_case(in.take());
  return take_type_arguments(base, in);
}

Column take_type_arguments(std::string_view base, Tokens& in) {
  Column column = column_of_type(base);
  std::vector<std::string> arguments;
  for (Tokens argument : in.take_group().items()) arguments.push_back(argument.take());
  const auto number = [&](std::size_t i) { return i < arguments.size() ? parse_number<std::uint32_t>(arguments[i]).value_or(0) : 0; };
  using enum Type;
  constexpr std::array kWithLength{kDecimal, kBit, kTime, kDateTime, kTimestamp, kChar, kVarchar, kBinary, kVarbinary};
  if (std::ranges::count(kWithLength, column.type) > 0) {
    column.length = number(0);
    column.scale = number(1);
  }
  if (column.type == kEnum || column.type == kSet) column.labels = arguments;
  column.is_unsigned = column.type == kInteger && in.at({"unsigned", "zerofill"});
  return column;
}

}  // namespace sluice::mysql_cdc
