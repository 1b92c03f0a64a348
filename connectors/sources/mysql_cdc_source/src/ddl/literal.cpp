// SPDX-License-Identifier: Apache-2.0
#include "ddl/literal.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

#include <sluice/utf8.hpp>
#include <sluice/values/bytes.hpp>

#include "binlog/bytes.hpp"
#include "binlog/value_text.hpp"

namespace sluice::mysql_cdc {
namespace {

using LiteralKind = Literal::Kind;
using StoredValue = std::optional<std::string>;

constexpr std::string_view kDecimalDigits = "0123456789";
constexpr std::size_t kLiteralBytesMax = 4096;  // the value travels in a header

bool has_only(std::string_view text, std::string_view allowed) {
  return text.find_first_not_of(allowed) == std::string_view::npos;
}

bool is_ascii_text(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return static_cast<unsigned char>(c) < 0x80; });
}

bool at_digit(const Tokens& in) {
  return in.peek().kind == Token::Kind::kWord && has_only(in.peek().text.substr(0, 1), kDecimalDigits);
}

// The tokenizer splits 1.5e-3 at its symbols.
Literal take_number(Tokens& in) {
  std::string text = in.accept("-") ? "-" : "";
  in.accept("+");
  if (!at_digit(in) && !in.at({"."})) return {};
  if (at_digit(in)) text += in.take().text;
  if (in.accept(".")) text += '.' + (at_digit(in) ? in.take().text : "");
  if (sql::ascii_lower(text.back()) == 'e' && !text.starts_with("0x") && in.at({"-", "+"})) {
    text += in.take().text;
    text += in.take().text;
  }
  if (text.starts_with("0x")) return {LiteralKind::kHex, text.substr(2)};
  if (text.starts_with("0b")) return {LiteralKind::kBits, text.substr(2)};
  return {LiteralKind::kNumber, text};
}

Literal take_bare_literal(Tokens& in) {
  if (in.accept("null")) return {LiteralKind::kNull};
  if (in.accept("true")) return {LiteralKind::kNumber, "1"};
  if (in.accept("false")) return {LiteralKind::kNumber, "0"};
  if (in.accept("json_object ( )")) return {LiteralKind::kString, "{}"};
  if (in.accept("json_array ( )")) return {LiteralKind::kString, "[]"};
  if (in.accept_any({"current_timestamp ( )", "now ( )"}) || (!in.at({"current_timestamp ("}) && in.accept("current_timestamp")))
    return {LiteralKind::kNow};
  if (in.accept("b")) return {LiteralKind::kBits, in.take().text};
  if (in.accept("x")) return {LiteralKind::kHex, in.take().text};
  const bool has_introducer = in.accept_any({"_utf8mb4", "_utf8mb3", "_utf8", "_latin1", "_ascii", "_binary", "n"});
  if (in.peek().kind != Token::Kind::kString) return has_introducer ? Literal{} : take_number(in);
  std::string text;
  while (in.peek().kind == Token::Kind::kString) text += in.take().text;
  return has_introducer && !is_ascii_text(text) ? Literal{} : Literal{LiteralKind::kString, text};
}

// Nothing unless the number is exact with these digits.
StoredValue fixed_point(std::string_view text, std::size_t whole_max, std::size_t scale) {
  const bool is_negative = text.starts_with('-');
  text.remove_prefix(is_negative ? 1 : 0);
  if (text.find_first_of(kDecimalDigits) == std::string_view::npos) return std::nullopt;
  std::string_view whole = take_until(text, '.');
  whole.remove_prefix(std::min(whole.size(), whole.find_first_not_of('0')));
  text = text.substr(0, text.find_last_not_of('0') + 1);
  if (!has_only(whole, kDecimalDigits) || !has_only(text, kDecimalDigits) || whole.size() > whole_max || text.size() > scale)
    return std::nullopt;
  std::string out = is_negative && !(whole.empty() && text.empty()) ? "-" : "";
  out += whole.empty() ? "0" : whole;
  if (scale > 0) out.append(".").append(text).append(scale - text.size(), '0');
  return out;
}

std::optional<std::int64_t> integer_of(const Literal& literal) {
  if (literal.kind != LiteralKind::kBits) return parse_number<std::int64_t>(fixed_point(literal.text, 19, 0).value_or(""));
  std::int64_t number = 0;
  const std::string& bits = literal.text;
  if (!has_only(bits, "01") || std::from_chars(bits.data(), bits.data() + bits.size(), number, 2).ec != std::errc()) return std::nullopt;
  return number;
}

StoredValue integer_value(const Column& column, const Literal& literal) {
  const auto number = integer_of(literal);
  if (!number) return std::nullopt;
  if (column.type == Type::kBit) {
    if (literal.kind == LiteralKind::kString || *number < 0 || (static_cast<std::uint64_t>(*number) >> std::min(column.length, 63U)) != 0)
      return std::nullopt;
    std::string bits;
    append_bits(static_cast<std::uint64_t>(*number), column.length, bits);
    return bits;
  }
  const bool fits = column.type == Type::kYear ? *number > 1900 && *number <= 2155 : holds_integer(column, *number);
  return fits ? StoredValue(std::to_string(*number)) : std::nullopt;
}

StoredValue real_value(const DeclaredColumn& column, const std::string& text) {
  const auto number = parse_number<double>(text);
  const bool is_float = column.type == Type::kFloat;
  if (!number || !std::isfinite(*number) || (*number == 0 && text.starts_with('-'))) return std::nullopt;
  if (is_float && std::abs(*number) > static_cast<double>(std::numeric_limits<float>::max())) return std::nullopt;
  if (column.is_rounded && (*number < 0 || *number != std::trunc(*number))) return std::nullopt;
  std::string out;
  append_real(*number, is_float, out);
  return out;
}

// In `pattern`, 0 stands for a digit.
StoredValue temporal_value(std::string_view text, std::string_view pattern, std::uint32_t digits) {
  std::string out(take_until(text, '.'));
  if (out.size() == sql::kZeroDate.size() && pattern.size() > out.size()) out += pattern.substr(out.size());
  const auto fits = [](char c, char wanted) { return wanted == '0' ? c >= '0' && c <= '9' : c == wanted; };
  text = text.substr(0, text.find_last_not_of('0') + 1);
  if (!std::ranges::equal(out, pattern, fits) || !has_only(text, kDecimalDigits) || text.size() > digits) return std::nullopt;
  if (digits > 0) out.append(".").append(text).append(digits - text.size(), '0');
  return out;
}

std::size_t length_max(const DeclaredColumn& column) {
  constexpr std::size_t kTinyTextCharacters = 63;
  if (column.type != Type::kText && column.type != Type::kBlob) return column.length;
  return column.size > 1 ? SIZE_MAX : kTinyTextCharacters;
}

StoredValue bytes_value(const DeclaredColumn& column, const Literal& literal) {
  const bool is_hex = literal.kind == LiteralKind::kHex;
  if (is_hex ? literal.text.size() % 2 != 0 : literal.kind != LiteralKind::kString || !is_ascii_text(literal.text)) return std::nullopt;
  std::string bytes = is_hex ? sql::bytes_of_hex(literal.text) : literal.text;
  if (bytes.size() > length_max(column)) return std::nullopt;
  if (column.type == Type::kBinary) bytes.resize(std::min(column.length, 255U));
  std::string out = "\\x";
  values::append_hex(bytes, out);
  return out;
}

StoredValue text_value(const DeclaredColumn& column, const Literal& literal) {
  std::string text = literal.text;
  if (literal.kind != LiteralKind::kString && (literal.kind != LiteralKind::kNumber || fixed_point(text, 18, 0) != text))
    return std::nullopt;
  // Another character set may store a different character.
  const std::string charset = column.charset();
  if (!is_utf8(text) || !(is_ascii_text(text) || charset.empty() || charset.starts_with("utf8") || charset == "latin1"))
    return std::nullopt;
  if (column.type == Type::kChar) text.erase(text.find_last_not_of(' ') + 1);
  const auto characters = std::ranges::count_if(text, [](char c) { return (static_cast<unsigned char>(c) & 0xC0U) != 0x80; });
  return static_cast<std::size_t>(characters) <= length_max(column) ? StoredValue(text) : std::nullopt;
}

// The labels of a set must be in the column's order.
StoredValue label_value(const Column& column, const std::string& text) {
  if (column.type == Type::kEnum) return std::ranges::count(column.labels, text) > 0 ? StoredValue(text) : std::nullopt;
  auto label = column.labels.begin();
  for (std::string_view rest = text; !rest.empty(); ++label) {
    label = std::find(label, column.labels.end(), take_until(rest, ','));
    if (label == column.labels.end()) return std::nullopt;
  }
  return text.ends_with(',') ? std::nullopt : StoredValue(text);
}

}  // namespace

Literal take_literal(Tokens& in) {
  if (in.at({"("})) {
    Tokens inner = in.take_group();
    const Literal literal = take_bare_literal(inner);
    return inner.empty() ? literal : Literal{};
  }
  Tokens ahead = in;
  Literal literal = take_bare_literal(ahead);
  if (literal.kind != LiteralKind::kExpression) {
    in = ahead;
  } else {
    in.take();
    in.take_group();
  }
  return literal;
}

bool holds_integer(const Column& column, std::int64_t number) {
  if (number < 0 && column.is_unsigned) return false;
  const std::uint32_t bits = (8 * column.length) - (column.is_unsigned ? 0 : 1);
  return bits >= 63 || (number >= -(std::int64_t{1} << bits) && number < (std::int64_t{1} << bits));
}

StoredValue stored_value(const DeclaredColumn& column, const Literal& literal) {
  using enum Type;
  const std::string& text = literal.text;
  if (literal.kind == LiteralKind::kExpression || literal.kind == LiteralKind::kNow || text.size() > kLiteralBytesMax) return std::nullopt;
  if (column.type >= kBinary && column.type <= kBlob) return bytes_value(column, literal);
  if (column.is_text()) return text_value(column, literal);
  if (literal.kind == LiteralKind::kHex) return std::nullopt;
  if (column.type == kInteger || column.type == kBit || column.type == kYear) return integer_value(column, literal);
  if (literal.kind == LiteralKind::kBits) return std::nullopt;
  if (column.type == kDecimal && column.scale <= column.length && column.length <= 65)
    return fixed_point(text, column.length - column.scale, column.scale);
  if (column.type == kFloat || column.type == kDouble) return real_value(column, text);
  if (literal.kind != LiteralKind::kString) return std::nullopt;
  if (column.type == kEnum || column.type == kSet) return label_value(column, text);
  if (column.type == kJson && (text == "{}" || text == "[]" || text == "null")) return text;
  if (column.length > 6) return std::nullopt;
  if (column.type == kDate) return temporal_value(text, sql::kZeroDate, 0);
  if (column.type == kDateTime) return temporal_value(text, "0000-00-00 00:00:00", column.length);
  if (column.type == kTime) return temporal_value(text, "00:00:00", column.length);
  return std::nullopt;
}

StoredValue implicit_value(const DeclaredColumn& column) {
  using enum Type;
  if (column.type == kYear) return "0";
  if (column.type == kJson) return "null";
  if (column.type == kEnum) return column.labels.empty() ? std::nullopt : StoredValue(column.labels.front());
  if (column.type <= kBit) return stored_value(column, {LiteralKind::kNumber, "0"});
  const std::string_view zero = column.type == kTime ? "00:00:00" : column.type <= kDateTime ? sql::kZeroDate : "";
  return stored_value(column, {LiteralKind::kString, std::string(zero)});
}

}  // namespace sluice::mysql_cdc
