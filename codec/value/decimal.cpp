// SPDX-License-Identifier: Apache-2.0
#include "codec/value/decimal.hpp"

#include <algorithm>

#include "codec/value/json.hpp"

namespace sluice::transform {

Decimal Decimal::parse(std::string_view literal) {
  constexpr std::int64_t kExponentMax = std::int64_t{1} << 56;
  Decimal number{.negative = literal.starts_with('-')};
  const std::size_t mark = std::min(literal.find_first_of("eE"), literal.size());
  for (const char c : literal.substr(mark)) {
    if (c >= '0' && c <= '9') number.exponent = std::min(number.exponent * 10 + (c - '0'), kExponentMax);
  }
  if (literal.substr(mark).contains('-')) number.exponent = -number.exponent;
  bool fraction = false;
  for (const char c : literal.substr(0, mark)) {
    if (fraction) --number.exponent;
    if (c == '.') fraction = true;
    if (c > '0' || (c == '0' && !number.digits.empty())) number.digits += c;
  }
  for (; number.digits.ends_with('0'); number.digits.pop_back()) ++number.exponent;
  if (number.digits.empty()) return {};
  return number;
}

std::optional<std::string> Decimal::whole() const {
  if (digits.empty()) return "0";
  if (exponent < 0 || exponent + std::ssize(digits) > 1000) return std::nullopt;
  return (negative ? "-" : "") + digits + std::string(static_cast<std::size_t>(exponent), '0');
}

std::strong_ordering Decimal::operator<=>(const Decimal& other) const {
  if (negative != other.negative) return other.negative <=> negative;
  if (digits.empty() || other.digits.empty()) return digits.size() <=> other.digits.size();
  auto order = exponent + std::ssize(digits) <=> other.exponent + std::ssize(other.digits);
  if (std::is_eq(order)) order = digits <=> other.digits;
  return negative ? 0 <=> order : order;
}

std::optional<std::string> normalize_number(std::string_view text) {
  text = text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  std::string number = text.starts_with('-') ? "-" : "";
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  while (text.size() > 1 && text[0] == '0' && text[1] >= '0' && text[1] <= '9') text.remove_prefix(1);
  if (text.starts_with('.')) number += '0';
  number += text;
  std::ranges::replace(number, 'E', 'e');
  if (text.starts_with('-') || !is_json_number(number)) return std::nullopt;
  return number;
}

}  // namespace sluice::transform
