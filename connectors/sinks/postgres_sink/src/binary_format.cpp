// SPDX-License-Identifier: Apache-2.0
#include "binary_format.hpp"

#include <array>
#include <bit>
#include <charconv>
#include <cmath>

#include <sluice/blocks/typed.hpp>
#include <sluice/change/postgres_oids.hpp>
#include <sluice/values/array_text.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/times.hpp>

namespace sluice::postgres {
namespace {

constexpr std::size_t kTimeTextBytesMax = 40;

void store_int32(std::size_t value, std::size_t at, std::string& out) {
  for (std::size_t i = 0; i < 4; ++i) out[at + i] = static_cast<char>(value >> (24 - (8 * i)));
}

template <typename Number, typename Bits = Number>
bool append_binary_number(std::string_view text, std::string& out) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  append_big_endian(std::bit_cast<Bits>(number), sizeof(Bits), out);
  return error == std::errc() && end == text.data() + text.size() && std::isfinite(number);
}

// The count of digit groups, the first group's power of 10,000, the sign, the scale and the groups.
bool append_binary_numeric(std::string_view text, std::string& out) {
  constexpr std::int64_t kDigitsMax = 1000;
  constexpr std::array kPowers{1, 10, 100, 1000};
  const auto number = values::split_number(text);
  if (!number || number->written_exponent || std::ssize(text) > kDigitsMax) return false;
  std::int64_t power = number->whole_digits() - 1;
  // The shifts round down, also below zero.
  std::uint64_t header = 0;
  for (const std::int64_t part : std::array<std::int64_t, 4>{(power >> 2) - (number->exponent >> 2) + 1, power >> 2,
                                                             number->negative && number->count > 0 ? 0x4000 : 0, number->written_scale})
    header = (header << 16U) | static_cast<std::uint16_t>(part);
  append_big_endian(static_cast<std::int64_t>(header), 8, out);
  int group = 0;
  for (const char digit : number->digits) {
    if (digit == '.') continue;
    group += (digit - '0') * kPowers[static_cast<std::size_t>(power & 3)];
    if ((power & 3) == 0 || power == number->exponent) {
      append_big_endian(group, 2, out);
      group = 0;
    }
    --power;
  }
  return true;
}

// The server reads 12:34.5 as minutes and seconds.
bool has_clock_seconds(std::string_view clock) {
  return clock.size() > 5 && clock[5] == ':' && clock.size() <= kTimeTextBytesMax;
}

bool append_binary_moment(std::uint32_t type, std::string_view text, std::string& out) {
  constexpr std::int64_t kOffsetSecondsMax = std::int64_t{15} * 3600;
  if (text.size() < 10 || text[4] != '-' || text.starts_with("0000") || text.ends_with('C')) return false;
  if (type == oid::kDate) {
    const auto days = values::parse_date(text);
    append_big_endian(days.value_or(0) - blocks::kEpochDaysSince1970, 4, out);
    return days.has_value();
  }
  const auto moment = values::parse_moment(text);
  if (!moment || moment->is_rounded || (moment->has_clock && !has_clock_seconds(text.substr(11)))) return false;
  if (moment->offset) {
    const bool has_seconds = text.size() - text.find_last_of("Zz+-") > 6;
    if (has_seconds || std::abs(*moment->offset) > (type == oid::kTimestampTz ? kOffsetSecondsMax : 0)) return false;
  }
  // A division of 128 bits is slow, and only a time outside the years 1678 to 2261 needs it.
  const auto narrow = static_cast<std::int64_t>(moment->nanoseconds);
  const auto us = narrow == moment->nanoseconds ? narrow / 1000 : static_cast<std::int64_t>(moment->nanoseconds / 1000);
  append_big_endian(us - (blocks::kEpochDaysSince1970 * blocks::kDayMicroseconds), 8, out);
  return values::Int128{us} * 1000 == moment->nanoseconds;
}

bool append_binary_time(std::string_view text, std::string& out) {
  const auto us = values::parse_time(text, 6);
  append_big_endian(us.value_or(0), 8, out);
  return us && has_clock_seconds(text);
}

bool append_binary_uuid(std::string_view text, std::string& out) {
  if (text.size() == 32) return values::decode_hex(text, out);
  if (text.size() != 36 || text[8] != '-' || text[13] != '-' || text[18] != '-' || text[23] != '-') return false;
  const auto part = [&](std::size_t at, std::size_t size) { return values::decode_hex(text.substr(at, size), out); };
  return part(0, 8) && part(9, 4) && part(14, 4) && part(19, 4) && part(24, 12);
}

bool append_binary_scalar(std::uint32_t type, std::string_view text, std::string& out) {
  switch (type) {
    case oid::kJsonb:
      out += '\1';  // the format's version
      [[fallthrough]];
    case oid::kJson:
    case oid::kText:
    case oid::kVarchar:
    case oid::kBpchar:
      out += text;
      return true;
    case oid::kBool:
      out += text.starts_with('t') || text == "1" ? '\1' : '\0';
      return text == "true" || text == "false" || text == "t" || text == "f" || text == "1" || text == "0";
    case oid::kInt2:
      return append_binary_number<std::int16_t>(text, out);
    case oid::kInt4:
      return append_binary_number<std::int32_t>(text, out);
    case oid::kInt8:
      return append_binary_number<std::int64_t>(text, out);
    case oid::kFloat4:
      return append_binary_number<float, std::int32_t>(text, out);
    case oid::kFloat8:
      return append_binary_number<double, std::int64_t>(text, out);
    case oid::kNumeric:
      return append_binary_numeric(text, out);
    case oid::kDate:
    case oid::kTimestamp:
    case oid::kTimestampTz:
      return append_binary_moment(type, text, out);
    case oid::kTime:
      return append_binary_time(text, out);
    case oid::kUuid:
      return append_binary_uuid(text, out);
    case oid::kBytea:
      return text.starts_with("\\x") && values::decode_hex(text.substr(2), out);
    default:
      return false;
  }
}

// The server trims and unescapes other unquoted items, and reads NULL in any case.
bool is_literal_item(std::string_view item) {
  const bool may_be_null = item.size() == 4 && item.find_first_not_of("NULnul") == std::string_view::npos;
  return !may_be_null && item.find_first_of("\\ \t\n\r\v\f") == std::string_view::npos;
}

// The dimensions, a flag for nulls, the elements' type, their count, the lower bound and the elements.
bool append_binary_array(BinaryType type, std::string_view text, std::string& out) {
  using Token = values::ArrayScanner::Token;
  values::ArrayScanner scanner(text);
  if (scanner.has_bounds() || scanner.next() != Token::kOpen) return false;
  for (const std::uint32_t field : {1U, 1U, type.element, 0U, 1U}) append_big_endian(field, 4, out);
  const std::size_t count_at = out.size() - 8;
  std::size_t count = 0;
  std::string buffer;
  for (Token token = scanner.next(); token != Token::kClose; token = scanner.next(), ++count) {
    if (token == Token::kNull) {
      append_big_endian(-1, 4, out);
      continue;
    }
    if (token != Token::kItem) return false;
    const std::string_view item = scanner.item(buffer);
    if (!(scanner.is_quoted() || is_literal_item(item)) || !append_binary_value({.base = type.base}, item, out)) return false;
  }
  store_int32(count, count_at, out);
  return scanner.next() == Token::kEnd;
}

}  // namespace

void append_big_endian(std::int64_t value, unsigned bytes, std::string& out) {
  static_assert(std::endian::native == std::endian::little);
  const auto all = std::bit_cast<std::array<char, 8>>(__builtin_bswap64(static_cast<std::uint64_t>(value) << (64 - (8 * bytes))));
  out.append(all.data(), bytes);
}

bool append_binary_value(BinaryType type, std::string_view text, std::string& out) {
  const std::size_t size_at = out.size();
  append_big_endian(0, 4, out);
  const bool is_known = type.element == 0 ? append_binary_scalar(type.base, text, out) : append_binary_array(type, text, out);
  store_int32(out.size() - size_at - 4, size_at, out);
  return is_known;
}

}  // namespace sluice::postgres
