// SPDX-License-Identifier: Apache-2.0
#include "codec/binary/avro/logical.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <cstring>
#include <utility>

#include <sluice/values/calendar.hpp>

#include "codec/binary/exact_time.hpp"
#include "codec/binary/postgres_text.hpp"
#include "codec/binary/unscaled.hpp"
#include "codec/binary/wire.hpp"
#include "codec/value/json.hpp"
#include "core/base/parse_number.hpp"

namespace sluice::format {
namespace {

constexpr auto kDurationParts = std::to_array<std::string_view>({"months", "days", "milliseconds"});
constexpr std::int64_t kDaySeconds = 86'400;
// The calendar repeats after 400 years, so a distant date is handled as a near one.
constexpr std::int64_t kCalendarCycleYears = 400;
constexpr std::int64_t kCalendarCycleDays = 146'097;
constexpr std::size_t kExpandedYearDigitsMax = 9;

std::string encode_avro_decimal(const AvroType& type, std::string_view literal) {
  Unscaled number = encode_unscaled(literal, type.scale);
  if (number.precision > type.precision)
    throw FormatError(fmt::format("the number does not fit decimal({}, {})", type.precision, type.scale));
  if (type.kind != AvroKind::kFixed) return std::move(number.bytes);
  if (std::ssize(number.bytes) > type.size) throw FormatError(fmt::format("the number does not fit {} bytes", type.size));
  const char sign = static_cast<unsigned char>(number.bytes.front()) >= 0x80 ? '\xFF' : '\0';
  return std::string(static_cast<std::size_t>(type.size) - number.bytes.size(), sign) + number.bytes;
}

// The bytes hold an Avro `bytes` with the unscaled number, and an `int` with the scale.
Value decode_big_decimal(std::string_view bytes, Arena& arena) {
  const std::string_view unscaled = take_bytes(bytes, take_zigzag(bytes));
  const std::int64_t scale = take_zigzag(bytes);
  if (!bytes.empty()) throw FormatError("a big-decimal has bytes after its scale");
  return decode_unscaled(unscaled, scale, arena);
}

std::string encode_big_decimal(std::string_view literal) {
  const std::int64_t scale = scale_of_literal(literal);
  const Unscaled number = encode_unscaled(literal, scale);
  if (number.precision > kDecimalDigitsMax) throw FormatError("the number is longer than the limit of 1000 digits");
  std::string bytes;
  append_zigzag(std::ssize(number.bytes), bytes);
  bytes += number.bytes;
  append_zigzag(scale, bytes);
  return bytes;
}

Value decode_avro_uuid(std::string_view bytes, Arena& arena) {
  std::string text;
  for (std::size_t i = 0; i < bytes.size(); ++i)
    text += fmt::format("{}{:02x}", i >= 4 && i <= 10 && i % 2 == 0 ? "-" : "", static_cast<unsigned char>(bytes[i]));
  return Value::string(arena.copy(text));
}

std::optional<std::string> encode_avro_uuid(std::string_view text) {
  if (text.size() != 36 || text[8] != '-' || text[13] != '-' || text[18] != '-' || text[23] != '-') return std::nullopt;
  std::string digits(text);
  std::erase(digits, '-');
  return parse_bytea("\\x" + digits);
}

Value decode_avro_duration(std::string_view bytes, Arena& arena) {
  Value duration = Value::object();
  for (const std::string_view name : kDurationParts) {
    std::uint32_t part = 0;
    std::memcpy(&part, take_bytes(bytes, sizeof(part)).data(), sizeof(part));
    duration.append(arena, name, Value::integer(arena, part));
  }
  return duration;
}

std::string encode_avro_duration(const Value& duration) {
  std::string bytes;
  for (const std::string_view name : kDurationParts) {
    const std::int64_t part = member(duration, name).to_int64().value_or(-1);
    if (!std::in_range<std::uint32_t>(part) || duration.fields().size() != kDurationParts.size())
      throw FormatError("a duration needs exactly the fields months, days and milliseconds, each from 0 to 4294967295");
    for (int shift = 0; shift < 32; shift += 8) bytes += static_cast<char>(part >> shift);
  }
  return bytes;
}

std::int64_t ticks_per_second(const AvroType& type) {
  std::int64_t ticks = 1;
  for (int i = 0; i < type.scale; ++i) ticks *= 10;
  return ticks;
}

// Reads text that starts with a date as append_finite_date() gives it. `read` takes only the years 1 to 9999.
std::optional<UnixTime> read_in_any_year(std::string_view text, std::optional<UnixTime> (*read)(std::string_view)) {
  const bool has_sign = text.starts_with('+') || text.starts_with('-');
  if (!has_sign && !text.starts_with("0000-")) return read(text);
  const std::string_view rest = text.substr(has_sign ? 1 : 0);
  const std::string_view digits = rest.substr(0, rest.find_first_not_of("0123456789"));
  if (digits.size() < 4 || digits.size() > kExpandedYearDigitsMax) return std::nullopt;
  const std::int64_t year = parse_number<std::int64_t>(digits).value_or(0) * (text.starts_with('-') ? -1 : 1);
  const std::int64_t near_year = 2000 + year % kCalendarCycleYears;
  std::optional<UnixTime> time = read(fmt::format("{}{}", near_year, rest.substr(digits.size())));
  if (time) time->seconds += (year - near_year) / kCalendarCycleYears * kCalendarCycleDays * kDaySeconds;
  return time;
}

// A time outside the day has a sign or more hours, as in "-00:30:00.000" and "25:00:00.000".
std::string write_avro_time(const AvroType& type, std::int64_t ticks) {
  const std::int64_t second = ticks_per_second(type);
  const std::int64_t seconds = std::abs(ticks / second);
  return fmt::format("{}{:02}:{:02}:{:02}.{:0{}}", ticks < 0 ? "-" : "", seconds / 3600, seconds / 60 % 60, seconds % 60,
                     std::abs(ticks % second), type.scale);
}

std::optional<std::int64_t> read_avro_time(const AvroType& type, std::string_view text) {
  const std::int64_t sign = text.starts_with('-') ? -1 : 1;
  if (sign < 0) text.remove_prefix(1);
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  const std::optional<std::int64_t> hours = digits.size() < 2 ? std::nullopt : parse_number<std::int64_t>(digits);
  const std::optional<UnixTime> rest = read_exact_time_of_day(fmt::format("00{}", text.substr(digits.size())));
  const std::int64_t second = ticks_per_second(type);
  const std::int64_t tick_nanoseconds = 1'000'000'000 / second;
  // The parser reads a leap second as the start of the next minute.
  if (!hours || !rest || rest->seconds >= 3600 || rest->nanoseconds % tick_nanoseconds != 0) return std::nullopt;
  std::int64_t ticks = 0;
  if (__builtin_mul_overflow(*hours, sign * 3600 * second, &ticks)) return std::nullopt;
  if (__builtin_add_overflow(ticks, sign * (rest->seconds * second + rest->nanoseconds / tick_nanoseconds), &ticks)) return std::nullopt;
  return ticks;
}

std::optional<std::int64_t> read_avro_ticks(const AvroType& type, std::string_view text) {
  std::optional<UnixTime> time;
  if (type.logical == AvroLogical::kDate) time = read_in_any_year(text, read_exact_date);
  if (type.logical == AvroLogical::kTime) time = read_exact_time_of_day(text);
  if (type.logical == AvroLogical::kTime && !time) return read_avro_time(type, text);
  if (type.logical == AvroLogical::kTimestamp) time = read_in_any_year(text, read_exact_timestamp);
  if (type.logical == AvroLogical::kLocalTimestamp) time = read_in_any_year(text, read_exact_local_timestamp);
  const std::int64_t second = ticks_per_second(type);
  const std::int64_t tick_nanoseconds = 1'000'000'000 / second;
  if (!time || time->nanoseconds % tick_nanoseconds != 0) return std::nullopt;
  if (type.logical == AvroLogical::kDate) return time->seconds / kDaySeconds;
  // The earliest nanosecond timestamps fit, although the start of their second does not.
  const std::int64_t borrowed = time->seconds < 0 ? 1 : 0;
  std::int64_t ticks = 0;
  if (__builtin_mul_overflow(time->seconds + borrowed, second, &ticks)) return std::nullopt;
  if (__builtin_add_overflow(ticks, time->nanoseconds / tick_nanoseconds - borrowed * second, &ticks)) return std::nullopt;
  return ticks;
}

}  // namespace

Value decode_binary(const AvroType& type, std::string_view bytes, Arena& arena) {
  switch (type.logical) {
    case AvroLogical::kDecimal:
      return decode_unscaled(bytes, type.scale, arena);
    case AvroLogical::kBigDecimal:
      return decode_big_decimal(bytes, arena);
    case AvroLogical::kUuid:
      return decode_avro_uuid(bytes, arena);
    case AvroLogical::kDuration:
      return decode_avro_duration(bytes, arena);
    default:
      return Value::bytes(bytes);
  }
}

std::optional<std::string> encode_binary(const AvroType& type, const Value& value) {
  if (type.logical == AvroLogical::kDecimal) return encode_avro_decimal(type, value.text());
  if (type.logical == AvroLogical::kBigDecimal && transform::is_json_number(value.text())) return encode_big_decimal(value.text());
  if (type.logical == AvroLogical::kDuration && value.is(Kind::kObject)) return encode_avro_duration(value);
  return type.logical == AvroLogical::kUuid ? encode_avro_uuid(value.text()) : std::nullopt;
}

Value decode_temporal(const AvroType& type, std::int64_t number, Arena& arena) {
  if (type.logical == AvroLogical::kTime) return Value::string(arena.copy(write_avro_time(type, number)));
  const std::int64_t day = type.logical == AvroLogical::kDate ? 1 : ticks_per_second(type) * kDaySeconds;
  std::string text;
  values::append_finite_date(number / day - (number % day < 0 ? 1 : 0), text);
  if (type.logical != AvroLogical::kDate) text += 'T' + write_avro_time(type, (number % day + day) % day);
  if (type.logical == AvroLogical::kTimestamp) text += 'Z';
  return Value::string(arena.copy(text));
}

std::int64_t encode_temporal(const AvroType& type, std::string_view text) {
  if (const std::optional<std::int64_t> ticks = read_avro_ticks(type, text)) return *ticks;
  Arena arena;
  throw FormatError(
      fmt::format("expected a valid date or time with the form and precision of \"{}\"", decode_temporal(type, 0, arena).text()));
}

}  // namespace sluice::format
