// SPDX-License-Identifier: Apache-2.0
#include "codec/value/decimal.hpp"

#include <algorithm>

#include <sluice/values/numbers.hpp>

#include "codec/value/json.hpp"

namespace sluice::transform {

Decimal Decimal::parse(std::string_view literal) {
  const auto parts = values::split_number(literal, values::NumberSyntax::kSql);
  if (!parts || parts->count == 0) return {};
  Decimal number{.negative = parts->negative, .digits = std::string(parts->digits), .exponent = parts->exponent};
  std::erase(number.digits, '.');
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
  if (!negative || std::is_eq(order)) return order;
  return std::is_lt(order) ? std::strong_ordering::greater : std::strong_ordering::less;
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
