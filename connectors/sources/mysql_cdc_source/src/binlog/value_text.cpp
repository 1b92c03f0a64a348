// SPDX-License-Identifier: Apache-2.0
#include "binlog/value_text.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>

#include <fmt/format.h>

#include <sluice/values/bytes.hpp>

namespace sluice::mysql_cdc {
namespace {

constexpr std::uint32_t kGroupDigits = 9;
constexpr std::uint32_t kDecimalDigitsMax = 81;
constexpr unsigned kClockBits = 17;

void append_padded(std::uint64_t value, std::size_t width, std::string& out) {
  const fmt::format_int digits(value);
  for (std::size_t i = digits.size(); i < width; ++i) out += '0';
  out.append(digits.data(), digits.size());
}

void append_clock(std::uint64_t hour, std::uint64_t minute, std::uint64_t second, std::string& out) {
  append_padded(hour, 2, out);
  append_padded(minute, 2, out += ':');
  append_padded(second, 2, out += ':');
}

}  // namespace

void append_uuid(std::string_view bytes, std::string& out) {
  ByteReader in(bytes);
  values::append_hex(in.take(4), out);
  for (const unsigned count : {2U, 2U, 2U, 6U}) values::append_hex(in.take(count), out += '-');
}

// Unlike inet_ntop, the server also abbreviates a single zero group.
void append_bits(std::uint64_t value, std::uint32_t count, std::string& out) {
  for (std::uint32_t bit = std::min(count, 64U); bit > 0; --bit) out += ((value >> (bit - 1)) & 1U) != 0 ? '1' : '0';
}

void append_real(double value, bool is_float, std::string& out) {
  if (!std::isfinite(value)) throw Undecodable("a floating-point value is not finite");
  if (is_float) {
    fmt::format_to(std::back_inserter(out), "{}", static_cast<float>(value));
  } else {
    fmt::format_to(std::back_inserter(out), "{}", value);
  }
}

// Groups of nine digits are counted from the decimal point. The first bit is the sign, and a negative number has all bits inverted.
void append_decimal(ByteReader& in, std::uint32_t digits, std::uint32_t scale, std::string& out) {
  if (digits == 0 || digits > kDecimalDigitsMax || scale > digits) throw Undecodable("a decimal has an invalid precision");
  const bool negative = (ByteReader(in).byte() & 0x80U) == 0;
  if (negative) out += '-';
  bool first = true;
  const auto append_group = [&](std::uint32_t count) {
    if (count == 0) return;
    const std::uint32_t bits = 8 * std::min((count + 1) / 2, 4U);
    const std::uint64_t sign = first ? std::uint64_t{1} << (bits - 1) : 0;
    append_padded(in.big(bits / 8) ^ sign ^ (negative ? (std::uint64_t{1} << bits) - 1 : 0), count, out);
    first = false;
  };
  const std::size_t start = out.size();
  out += '0';
  append_group((digits - scale) % kGroupDigits);
  for (std::uint32_t i = 0; i < (digits - scale) / kGroupDigits; ++i) append_group(kGroupDigits);
  out.erase(start, std::min(out.find_first_not_of('0', start), out.size() - 1) - start);
  if (scale > 0) out += '.';
  for (std::uint32_t i = 0; i < scale / kGroupDigits; ++i) append_group(kGroupDigits);
  append_group(scale % kGroupDigits);
}

void append_date(std::uint64_t year, std::uint64_t month, std::uint64_t day, std::string& out) {
  append_padded(year, 4, out);
  append_padded(month, 2, out += '-');
  append_padded(day, 2, out += '-');
}

void append_packed_date(std::uint64_t datetime, std::string& out) {
  const std::uint64_t date = datetime >> kClockBits;
  append_date(date / 32 / 13, date / 32 % 13, date % 32, out);
}

void append_packed_datetime(std::uint64_t datetime, std::string& out) {
  append_packed_date(datetime, out);
  append_packed_time(datetime % (1U << kClockBits), out += ' ');
}

void append_packed_time(std::uint64_t time, std::string& out) {
  append_clock(time / 64 / 64, time / 64 % 64, time % 64, out);
}

void append_unix_time(std::uint64_t seconds, std::string& out) {
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(seconds / 86'400))};
  append_date(static_cast<std::uint64_t>(static_cast<int>(date.year())), static_cast<unsigned>(date.month()),
              static_cast<unsigned>(date.day()), out);
  append_clock(seconds / 3600 % 24, seconds / 60 % 60, seconds % 60, out += ' ');
}

void append_fraction(std::uint64_t microseconds, std::uint32_t digits, std::string& out) {
  if (digits == 0) return;
  append_padded(microseconds, 6, out += '.');
  out.resize(out.size() - 6 + digits);
}

}  // namespace sluice::mysql_cdc
