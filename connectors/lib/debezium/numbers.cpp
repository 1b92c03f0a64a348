// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cmath>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include <sluice/values/numbers.hpp>

#include "connectors/lib/cdc/json_text.hpp"
#include "connectors/lib/debezium/scan.hpp"
#include "connectors/lib/debezium/values.hpp"

namespace sluice::debezium {
namespace {

struct Decimal {
  bool negative = false;
  std::string digits = {};
  std::int64_t scale = 0;

  // Moves the scale towards `wanted`, as far as the value stays the same.
  void rescale(std::int64_t wanted) {
    for (; scale < wanted; ++scale) digits += '0';
    for (; scale > wanted && digits.back() == '0'; --scale) {
      if (digits.size() > 1) digits.pop_back();
    }
  }

  [[nodiscard]] std::string text() const {
    const auto places = static_cast<std::size_t>(scale);
    std::string out = fmt::format("{:0>{}}", digits, places + 1);
    if (places > 0) out.insert(out.size() - places, ".");
    return negative ? '-' + out : out;
  }

  // The shortest big-endian two's complement of the digits.
  [[nodiscard]] std::string bytes() const {
    constexpr std::size_t kDigitsPerPass = 16;
    std::string out;  // little-endian until the end
    for (std::size_t at = 0; at < digits.size(); at += kDigitsPerPass) {
      std::int64_t carry = 0;
      std::int64_t factor = 1;
      for (const char digit : std::string_view(digits).substr(at, kDigitsPerPass)) {
        carry = (carry * 10) + (negative ? '0' - digit : digit - '0');
        factor *= 10;
      }
      for (char& byte : out) {
        carry += factor * (&byte == &out.back() ? int{static_cast<std::int8_t>(byte)} : int{static_cast<std::uint8_t>(byte)});
        byte = static_cast<char>(carry);
        carry >>= 8;
      }
      for (; out.empty() || carry != (static_cast<std::int8_t>(out.back()) < 0 ? -1 : 0); carry >>= 8) out += static_cast<char>(carry);
    }
    std::ranges::reverse(out);
    return out;
  }
};

// The result has no digits if the text is not a number.
Decimal decimal_of(std::string_view text) {
  auto parts = values::split_number(text, values::NumberSyntax::kSql);
  // A database writes no exponent, and one could make the digits very long.
  if (!parts || parts->written_exponent) return {};
  Decimal number{.negative = std::exchange(parts->negative, false), .scale = parts->written_scale};
  values::append_rounded(*parts, number.scale, number.digits);
  std::erase(number.digits, '.');
  return number;
}

// The symbol, the separators and the place of the sign depend on lc_monetary.
Decimal parse_money(std::string_view text, std::int32_t scale) {
  Decimal number{.negative = text.find_first_of("-(") != std::string_view::npos, .scale = std::max(scale, 0)};
  std::ranges::copy_if(text, std::back_inserter(number.digits), [](char c) { return c >= '0' && c <= '9'; });
  return number;
}

}  // namespace

Loss append_real(std::string_view text, std::string& out) {
  double value = 0;
  if (!take_number(text, value) || !text.empty()) return Loss::kUnrepresentable;
  if (std::isfinite(value)) {
    const std::size_t start = out.size();
    fmt::format_to(std::back_inserter(out), "{}", value);
    // Consumers without schemas infer the type from the spelling.
    if (out.find_first_of(".e", start) == std::string::npos) out += ".0";
  } else if (std::isnan(value)) {
    out += R"("NaN")";
  } else {
    out += value < 0 ? R"("-Infinity")" : R"("Infinity")";
  }
  return std::isfinite(value) ? Loss::kNone : Loss::kFloatAsString;
}

Loss append_decimal(const Column& column, cdc::DecimalMode mode, std::string_view text, std::string& out) {
  using enum cdc::DecimalMode;
  if (mode == kDouble && column.type != Type::kMoney) return append_real(text, out);
  if (text == "NaN" || text.ends_with("Infinity")) {
    if (mode != kString) return Loss::kNotFinite;
    out += text == "NaN" ? R"("NAN")" : fmt::format(R"("{}_INFINITY")", text.front() == '-' ? "NEGATIVE" : "POSITIVE");
    return Loss::kNone;
  }
  Decimal number = column.type == Type::kMoney ? parse_money(text, column.scale) : decimal_of(text);
  if (number.digits.empty()) return Loss::kUnrepresentable;
  if (mode == kDouble) return append_real(number.text(), out);
  const bool is_variable = column.type == Type::kVariableDecimal;
  if (mode == kString) {
    if (!is_variable) number.rescale(std::max(column.scale, 0));
    out.append("\"").append(number.text()).push_back('"');
    return Loss::kNone;
  }
  number.rescale(column.scale);
  if (!is_variable && number.scale != column.scale) return Loss::kUnrepresentable;
  if (is_variable) {
    JsonWriter json(out, JsonWriter::Text::kUnchecked);
    cdc::write_number(R"("scale")", number.scale, json.begin_object());
    append_base64(number.bytes(), json.raw_key(R"("value")").next_value());
    json.end_object();
  } else {
    append_base64(number.bytes(), out);
  }
  return Loss::kNone;
}

}  // namespace sluice::debezium
