// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/decimal.hpp"

#include <algorithm>
#include <charconv>

namespace sluice::sql {

std::optional<Decimal> parse_decimal(std::string_view text) {
  constexpr int kExponentMax = 1000;
  if (text.starts_with('-')) text.remove_prefix(1);
  int exponent = 0;
  if (const std::size_t mark = text.find_first_of("eE"); mark != std::string_view::npos) {
    const std::string_view rest = text.substr(mark + (text.substr(mark + 1).starts_with('+') ? 2 : 1));
    const auto [end, error] = std::from_chars(rest.data(), rest.data() + rest.size(), exponent);
    if (error != std::errc() || end != rest.data() + rest.size() || exponent > kExponentMax) return std::nullopt;
    text = text.substr(0, mark);
  }
  const std::size_t point = std::min(text.find('.'), text.size());
  std::string digits(text);
  digits.erase(point, 1);
  if (digits.empty() || digits.find_first_not_of("0123456789") != std::string::npos) return std::nullopt;
  const std::size_t zeros = digits.find_first_not_of('0');
  if (zeros == std::string::npos) return Decimal{};
  return Decimal{.digits = digits.substr(zeros, digits.find_last_not_of('0') + 1 - zeros),
                 .whole = static_cast<std::int64_t>(point) - static_cast<std::int64_t>(zeros) + exponent};
}

}  // namespace sluice::sql
