// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/column_value.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <chrono>
#include <utility>

#include <fmt/format.h>
#include <sluice/base64.hpp>

#include "connectors/lib/taps/json_text.hpp"

namespace sluice::taps {
namespace {

constexpr int kDecimalDigitsMax = 38;
constexpr int kExponentMax = 1000;
constexpr std::size_t kSecondDigits = 6;
constexpr int kYearMax = 9999;

bool take_one_of(std::string_view& text, std::string_view characters) {
  if (text.empty() || characters.find(text.front()) == std::string_view::npos) return false;
  text.remove_prefix(1);
  return true;
}

std::string_view take_digits(std::string_view& text, std::size_t count_max = std::string_view::npos) {
  const std::string_view digits = text.substr(0, std::min(count_max, text.find_first_not_of("0123456789")));
  text.remove_prefix(digits.size());
  return digits;
}

// Returns -1 unless `text` begins with `count` digits whose value is at most `most`.
int take_field(std::string_view& text, std::size_t count, int most) {
  const std::string_view digits = take_digits(text, count);
  int value = -1;
  std::from_chars(digits.data(), digits.data() + digits.size(), value);
  return digits.size() == count && value <= most ? value : -1;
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
  if (const auto exact = value.as_int64()) return std::to_string(*exact);
  std::optional<PlainDecimal> number = parse_plain_decimal(value.text());
  if (!number || number->needed_scale() > 0) return std::nullopt;
  number->fraction.clear();
  const std::string text = number->text();
  std::int64_t whole = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), whole).ec != std::errc()) return std::nullopt;
  return std::to_string(whole);
}

std::optional<std::string> numeric_json(std::int64_t modifier, JsonValue value) {
  std::optional<PlainDecimal> number = parse_plain_decimal(value.text());
  if (!number) {
    const std::string word = as_strict(std::string(value.text()));
    return modifier < 0 && (word == "NaN" || word == "Infinity" || word == "-Infinity") ? std::optional(json_string(word)) : std::nullopt;
  }
  if (modifier >= 0) {
    const int scale = std::clamp(oid::numeric_scale(modifier), 0, kDecimalDigitsMax);
    if (std::cmp_greater(number->needed_scale(), scale) || std::ssize(number->whole) + scale > kDecimalDigitsMax) return std::nullopt;
    number->fraction.resize(static_cast<std::size_t>(scale), '0');
  }
  return json_string(number->text());
}

struct TimeOfDay {
  std::chrono::seconds seconds{};
  std::string_view fraction = {};  // without trailing zeros

  [[nodiscard]] std::string text() const {
    const std::chrono::hh_mm_ss parts(seconds);
    return fmt::format("{:02}:{:02}:{:02}{}{}", parts.hours().count(), parts.minutes().count(), parts.seconds().count(),
                       fraction.empty() ? "" : ".", fraction);
  }
};

std::optional<TimeOfDay> take_time_of_day(std::string_view& text) {
  const int hour = take_field(text, 2, 23);
  const int minute = take_one_of(text, ":") ? take_field(text, 2, 59) : -1;
  const int second = take_one_of(text, ":") ? take_field(text, 2, 59) : 0;
  if (hour < 0 || minute < 0 || second < 0) return std::nullopt;
  const std::string_view fraction = take_one_of(text, ".") ? take_digits(text).substr(0, kSecondDigits) : "";
  return TimeOfDay{.seconds = std::chrono::hours(hour) + std::chrono::minutes(minute) + std::chrono::seconds(second),
                   .fraction = fraction.substr(0, fraction.find_last_not_of('0') + 1)};
}

std::optional<std::chrono::minutes> parse_utc_offset(std::string_view text) {
  if (text.empty() || text == "Z" || text == "z") return std::chrono::minutes(0);
  const int sign = text.front() == '-' ? -1 : 1;
  const int hours = take_one_of(text, "+-") ? take_field(text, 2, 23) : -1;
  take_one_of(text, ":");
  const int minutes = text.empty() ? 0 : take_field(text, 2, 59);
  if (hours < 0 || minutes < 0 || !text.empty()) return std::nullopt;
  return sign * (std::chrono::hours(hours) + std::chrono::minutes(minutes));
}

// A time without an offset is in UTC, as Singer and Airbyte define it.
std::optional<std::string> moment_json(std::uint32_t type, std::string_view text) {
  using namespace std::chrono;
  const int years = take_field(text, 4, kYearMax);
  const int months = take_one_of(text, "-") ? take_field(text, 2, 12) : -1;
  const int day_of_month = take_one_of(text, "-") ? take_field(text, 2, 31) : -1;
  if (years < 1 || months < 1 || day_of_month < 1) return std::nullopt;
  year_month_day date{year(years), month(static_cast<unsigned>(months)), day(static_cast<unsigned>(day_of_month))};
  std::optional<TimeOfDay> time = TimeOfDay();
  if (!text.empty()) time = take_one_of(text, "Tt ") ? take_time_of_day(text) : std::nullopt;
  const auto offset = parse_utc_offset(text);
  if (!date.ok() || !time || !offset || (type != oid::kTimestampTz && offset->count() != 0)) return std::nullopt;
  const sys_seconds utc = sys_days(date) + time->seconds - *offset;
  date = floor<days>(utc);
  time->seconds = utc - floor<days>(utc);
  if (date.year() < year(1) || date.year() > year(kYearMax)) return std::nullopt;
  const std::string date_text = fmt::format("{:04}-{:02}-{:02}", static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                                            static_cast<unsigned>(date.day()));
  if (type != oid::kDate) return fmt::format(R"("{}T{}{}")", date_text, time->text(), type == oid::kTimestampTz ? "Z" : "");
  return time->seconds.count() == 0 && time->fraction.empty() ? std::optional(json_string(date_text)) : std::nullopt;
}

std::optional<std::string> time_of_day_json(std::string_view text) {
  const auto time = take_time_of_day(text);
  return time && text.empty() ? std::optional(json_string(time->text())) : std::nullopt;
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

ValueType wider_type(ValueType type) {
  if (type.type == oid::kInt8 || (type.type == oid::kNumeric && type.modifier >= 0)) return {.type = oid::kNumeric};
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
