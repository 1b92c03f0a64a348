// SPDX-License-Identifier: Apache-2.0
#include <iterator>

#include <fmt/format.h>

#include <sluice/values/times.hpp>

#include "connectors/lib/cdc/envelope.hpp"
#include "connectors/lib/debezium/scan.hpp"
#include "connectors/lib/debezium/values.hpp"

namespace sluice::debezium {
namespace {

using cdc::TimeMode;

constexpr std::int64_t kSecondUs = 1'000'000;
constexpr std::int64_t kMinuteUs = 60 * kSecondUs;
constexpr std::int64_t kHourUs = 60 * kMinuteUs;
constexpr std::int64_t kDayUs = 24 * kHourUs;
constexpr std::int64_t kMonthUs = kDayUs * 1461 / 48;  // a twelfth of 365.25 days
constexpr std::size_t kFractionDigits = 6;

// Returns false on overflow.
bool add_product(std::int64_t& sum, std::int64_t count, std::int64_t unit) {
  return !__builtin_mul_overflow(count, unit, &count) && !__builtin_add_overflow(sum, count, &sum);
}

// [+-]H[:MM[:SS[.F]]], in microseconds.
std::optional<std::int64_t> take_clock(std::string_view& text) {
  const bool negative = !take(text, "+") && take(text, "-");
  std::int64_t us = 0;
  for (const std::int64_t unit : {kHourUs, kMinuteUs, kSecondUs}) {
    std::uint32_t count = 0;
    if (!take_number(text, count) || !add_product(us, count, unit)) return std::nullopt;
    if (!take(text, ":")) break;
  }
  std::int64_t unit = kSecondUs;
  for (const char digit : take(text, ".") ? take_digits(text) : std::string_view()) {
    unit /= 10;
    if (!add_product(us, digit - '0', unit)) return std::nullopt;
  }
  return negative ? -us : us;
}

void append_padded(std::string& out, std::string_view label, std::int64_t value, std::size_t width) {
  const fmt::format_int digits(value);
  out.append(label).append(width - std::min(width, digits.size()), '0').append(digits.data(), digits.size());
}

void append_second_fraction(std::int64_t us, std::size_t digits_min, std::string& out) {
  std::size_t digits = kFractionDigits;
  for (us %= kSecondUs; digits > digits_min && us % 10 == 0; --digits) us /= 10;
  if (digits > 0) append_padded(out, ".", us, digits);
}

void append_clock(std::int64_t us, std::size_t digits_min, std::string& out) {
  append_padded(out, "", us / kHourUs, 2);
  append_padded(out, ":", us / kMinuteUs % 60, 2);
  append_padded(out, ":", us / kSecondUs % 60, 2);
  append_second_fraction(us, digits_min, out);
}

// Debezium's stand-ins for infinity and -infinity.
std::pair<std::string_view, std::string_view> infinities(const Column& column, TimeMode mode) {
  if (column.type == Type::kZonedTimestamp) return {R"("infinity")", R"("-infinity")"};
  if (column.type == Type::kDate && mode == TimeMode::kIsoString) return {R"("+5877611-06-21Z")", R"("-5877611-06-22Z")"};
  if (column.type == Type::kDate) return {"2146033979", "-2147472691"};
  if (mode == TimeMode::kIsoString) return {R"("+292278994-08-16T23:00:00Z")", R"("-292275055-05-16T23:00:00Z")"};
  if (counts_milliseconds(column, mode)) return {"9223372036825200000", "-9223372036832400000"};
  return {"9223372036854775807", "-9223372036854775808"};
}

}  // namespace

bool counts_milliseconds(const Column& column, TimeMode mode) {
  const bool adapts = mode == TimeMode::kAdaptive || (mode == TimeMode::kAdaptiveTimeMicroseconds && column.type != Type::kTime);
  return mode == TimeMode::kConnect || (adapts && column.precision <= 3);
}

Loss append_time(const Column& column, TimeMode mode, std::string_view text, std::string& out) {
  const std::optional<std::int64_t> local = take_clock(text);
  const std::optional<std::int64_t> offset = column.type == Type::kZonedTime ? take_clock(text) : 0;
  if (!local || !offset || !text.empty()) return Loss::kUnrepresentable;
  const bool is_text = column.type == Type::kZonedTime || mode == TimeMode::kIsoString;
  if ((is_text || mode == TimeMode::kConnect) && (*local < 0 || *local > kDayUs)) return Loss::kUnrepresentable;
  if (is_text) {
    append_clock(*offset == 0 ? *local : (*local - (*offset % kDayUs) + kDayUs) % kDayUs, 0, out += '"');
    out += "Z\"";
  } else {
    cdc::append_number(counts_milliseconds(column, mode) ? *local / 1000 : *local, out);
  }
  return *offset == 0 ? Loss::kNone : Loss::kZoneOffset;
}

Loss append_timestamp(const Column& column, TimeMode mode, std::string_view text, std::string& out) {
  if (text.ends_with("infinity")) {
    const auto [future, past] = infinities(column, mode);
    out += text.front() == '-' ? past : future;
    return Loss::kNone;
  }
  const std::optional<values::Moment> at = values::parse_moment(text);
  if (!at) return Loss::kInvalidDate;
  const values::Int128 us = at->nanoseconds / 1000;
  const auto us_of_day = static_cast<std::int64_t>(((us % kDayUs) + kDayUs) % kDayUs);
  const auto epoch_day = static_cast<std::int64_t>((us - us_of_day) / kDayUs);
  if (const bool is_zoned = column.type == Type::kZonedTimestamp; is_zoned || mode == TimeMode::kIsoString) {
    values::append_date(epoch_day, out += '"');
    if (column.type != Type::kDate) append_clock(us_of_day, is_zoned ? static_cast<std::size_t>(column.precision) : 0, out += 'T');
    out += "Z\"";
    return Loss::kNone;
  }
  std::int64_t unit = counts_milliseconds(column, mode) ? 1000 : 1;
  if (column.type == Type::kDate) unit = kDayUs;
  std::int64_t count = us_of_day / unit;
  if (!add_product(count, epoch_day, kDayUs / unit)) return Loss::kUnrepresentable;
  cdc::append_number(count, out);
  return Loss::kNone;
}

// For example "-1 years -2 mons +3 days 04:05:06.7".
Loss append_interval(cdc::IntervalMode mode, std::string_view text, std::string& out) {
  const auto take_count = [&](std::string_view unit) -> std::int64_t {
    std::string_view rest = text;
    std::int32_t count = 0;
    take(rest, "+");
    if (!take_number(rest, count) || !take(rest, unit)) return 0;
    take(rest, "s");
    take(rest, " ");
    text = rest;
    return count;
  };
  const std::int64_t years = take_count(" year");
  const std::int64_t months = take_count(" mon");
  const std::int64_t days = take_count(" day");
  const std::optional<std::int64_t> clock = text.empty() ? 0 : take_clock(text);
  if (!clock || !text.empty()) return Loss::kUnrepresentable;
  std::int64_t us = *clock;
  if (mode == cdc::IntervalMode::kString) {
    fmt::format_to(std::back_inserter(out), "\"P{}Y{}M{}DT{}H{}M{}{}", years, months, days, us / kHourUs, us / kMinuteUs % 60,
                   us % kMinuteUs < 0 ? "-" : "", std::abs(us) / kSecondUs % 60);
    append_second_fraction(std::abs(us), 0, out);
    out += "S\"";
    return Loss::kNone;
  }
  if (!add_product(us, days, kDayUs) || !add_product(us, (years * 12) + months, kMonthUs)) return Loss::kUnrepresentable;
  cdc::append_number(us, out);
  return years == 0 && months == 0 ? Loss::kNone : Loss::kMonths;
}

}  // namespace sluice::debezium
