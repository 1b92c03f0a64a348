// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/column_value.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <utility>

#include <fmt/format.h>
#include <sluice/base64.hpp>

#include <sluice/values/times.hpp>
#include "connectors/lib/taps/json_text.hpp"

namespace sluice::taps {
namespace {

constexpr int kDecimalDigitsMax = 38;
constexpr int kExponentMax = 1000;
constexpr int kSecondDigits = 6;  // only text keeps nanoseconds in every sink
constexpr std::int64_t kDayMicroseconds = 86'400'000'000;

bool take_one_of(std::string_view& text, std::string_view characters) {
  if (text.empty() || characters.find(text.front()) == std::string_view::npos) return false;
  text.remove_prefix(1);
  return true;
}

std::string_view take_digits(std::string_view& text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  text.remove_prefix(digits.size());
  return digits;
}

// A number without an exponent.
struct PlainDecimal {
  bool negative = false;
  std::string whole = {};
  std::string fraction = {};

  [[nodiscard]] std::string text() const { return (negative ? "-" : "") + whole + (fraction.empty() ? "" : ".") + fraction; }
  [[nodiscard]] std::size_t needed_scale() const { return fraction.find_last_not_of('0') + 1; }
};

// Accepts only JSON's numbers, so that a text such as 007 keeps its zeros.
std::optional<PlainDecimal> parse_plain_decimal(std::string_view text) {
  const bool negative = take_one_of(text, "-");
  std::string digits(take_digits(text));
  if (digits.empty() || (digits.size() > 1 && digits.front() == '0')) return std::nullopt;
  std::ptrdiff_t point = std::ssize(digits);
  if (take_one_of(text, ".")) {
    digits += take_digits(text);
    if (std::ssize(digits) == point) return std::nullopt;
  }
  if (take_one_of(text, "eE")) {
    const bool is_down = text.starts_with('-');
    take_one_of(text, "+-");
    const std::string_view written = take_digits(text);
    int exponent = kExponentMax + 1;
    std::from_chars(written.data(), written.data() + written.size(), exponent);
    if (exponent > kExponentMax) return std::nullopt;
    point += is_down ? -exponent : exponent;
  }
  if (!text.empty()) return std::nullopt;
  if (point < 1) digits.insert(0, static_cast<std::size_t>(1 - point), '0');
  const auto whole = static_cast<std::size_t>(std::max<std::ptrdiff_t>(point, 1));
  digits.resize(std::max(digits.size(), whole), '0');
  const std::size_t zeros = std::min(digits.find_first_not_of('0'), whole - 1);
  return PlainDecimal{.negative = negative, .whole = digits.substr(zeros, whole - zeros), .fraction = digits.substr(whole)};
}

std::optional<std::string> bigint_json(JsonValue value) {
  if (const auto plain = value.as_int64()) return std::to_string(*plain);
  const auto whole = parse_plain_decimal(value.text()) ? values::parse_integer(value.text()) : std::nullopt;
  return whole ? std::optional(std::to_string(*whole)) : std::nullopt;
}

std::optional<std::string> non_finite_json(JsonValue value) {
  const std::string word = as_strict(std::string(value.text()));
  return word == "NaN" || word == "Infinity" || word == "-Infinity" ? std::optional(json_string(word)) : std::nullopt;
}

std::optional<std::string> double_json(JsonValue value) {
  if (!parse_plain_decimal(value.text())) return non_finite_json(value);
  const std::optional<double> real = values::parse_double(value.text());
  if (!real) return std::nullopt;
  // With a fraction, a target that infers its types does not take the column for integers.
  const std::string text = fmt::format("{}", *real);
  return text.find_first_of(".e") == std::string::npos ? text + ".0" : text;
}

std::optional<std::string> numeric_json(std::int64_t modifier, JsonValue value) {
  std::optional<PlainDecimal> number = parse_plain_decimal(value.text());
  if (!number) return modifier < 0 ? non_finite_json(value) : std::nullopt;
  if (modifier >= 0) {
    const int scale = std::clamp(oid::numeric_scale(modifier), 0, kDecimalDigitsMax);
    if (std::cmp_greater(number->needed_scale(), scale) || std::ssize(number->whole) + scale > kDecimalDigitsMax) return std::nullopt;
    number->fraction.resize(static_cast<std::size_t>(scale), '0');
  }
  return json_string(number->text());
}

// `time` ends with a fraction of a second.
std::string without_trailing_zeros(std::string time) {
  time.erase(time.find_last_not_of('0') + 1);
  if (time.ends_with('.')) time.pop_back();
  return time;
}

// A time without an offset is in UTC, as Singer and Airbyte define it. Every sink holds the years 1 to 9999.
std::optional<std::string> moment_json(std::uint32_t type, std::string_view given) {
  constexpr std::size_t kDateSize = 10;
  constexpr std::size_t kClockStart = kDateSize + 1;
  constexpr std::size_t kClockSize = 5;
  const std::string text = std::string(given) + (given.size() == kDateSize ? "T00:00" : "");
  std::optional<std::int64_t> count = values::parse_timestamp(text, kSecondDigits, /*zoned=*/true);
  if (!count) count = values::parse_timestamp(text, kSecondDigits, /*zoned=*/false);
  if (!count) return std::nullopt;
  std::string utc;
  values::append_timestamp(*count, kSecondDigits, /*zoned=*/false, utc);
  if (utc.find('T') != kDateSize || utc.starts_with("0000")) return std::nullopt;
  if (type == oid::kTimestampTz) return json_string(without_trailing_zeros(utc) + 'Z');
  const bool has_offset = utc.compare(kClockStart, kClockSize, text, kClockStart, kClockSize) != 0;
  if (has_offset || (type == oid::kDate && *count % kDayMicroseconds != 0)) return std::nullopt;
  return json_string(type == oid::kDate ? utc.substr(0, kDateSize) : without_trailing_zeros(utc));
}

std::optional<std::string> time_of_day_json(std::string_view text) {
  const std::optional<std::int64_t> count = values::parse_time(text, kSecondDigits);
  if (!count || *count == kDayMicroseconds) return std::nullopt;
  std::string time;
  values::append_time(*count, kSecondDigits, time);
  return json_string(without_trailing_zeros(time));
}

std::optional<std::string> uuid_json(std::string_view text) {
  constexpr std::string_view kShape = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
  const auto fits = [](unsigned char c, char shape) { return shape == '-' ? c == '-' : std::isxdigit(c) != 0; };
  if (!std::ranges::equal(text, kShape, fits)) return std::nullopt;
  return json_string(lower_case(text));
}

std::optional<std::string> bytea_json(JsonValue value) {
  const auto bytes = value.kind() == JsonKind::kString ? base64_decode(value.text()) : std::nullopt;
  return bytes ? std::optional(json_string("\\x" + hex_text(*bytes))) : std::nullopt;
}

}  // namespace

ValueType value_type_of(const Type& type) {
  if (type.kind == TypeKind::kUnknown) return kUntyped;
  if (type.kind >= TypeKind::kList) return {.type = oid::kJsonb};
  return type.kind == TypeKind::kDecimal ? oid::of(type) : ValueType{.type = oid::of(type).type};
}

ValueType value_type_of(JsonValue value) {
  if (value.kind() == JsonKind::kString) return {};
  if (value.kind() == JsonKind::kBool) return {.type = oid::kBool};
  if (value.kind() == JsonKind::kNumber) return {.type = value.as_int64() ? oid::kInt8 : oid::kNumeric};
  return {.type = oid::kJsonb};
}

ValueType prefer_double(ValueType type) {
  return type.type == oid::kNumeric && type.modifier < 0 ? ValueType{.type = oid::kFloat8} : type;
}

ValueType wider_type(ValueType type) {
  if (type.type == oid::kInt8 || type.type == oid::kFloat8 || (type.type == oid::kNumeric && type.modifier >= 0))
    return {.type = oid::kNumeric};
  return {.type = type.type == oid::kDate ? oid::kTimestampTz : oid::kText};
}

std::optional<std::string> column_json(ValueType type, JsonValue value) {
  switch (type.type) {
    case oid::kText:
      if (value.kind() == JsonKind::kString) return as_strict(to_json(value));
      [[fallthrough]];
    case oid::kJsonb:
      return json_string(as_strict(to_json(value)));
    case oid::kBool:
      return value.kind() == JsonKind::kBool ? std::optional(std::string(value.text())) : std::nullopt;
    case oid::kInt8:
      return bigint_json(value);
    case oid::kFloat8:
      return double_json(value);
    case oid::kNumeric:
      return numeric_json(type.modifier, value);
    case oid::kDate:
    case oid::kTimestamp:
    case oid::kTimestampTz:
      return moment_json(type.type, value.text());
    case oid::kTime:
      return time_of_day_json(value.text());
    case oid::kUuid:
      return uuid_json(value.text());
    case oid::kBytea:
      return bytea_json(value);
    default:
      return std::nullopt;
  }
}

}  // namespace sluice::taps
