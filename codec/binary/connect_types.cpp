// SPDX-License-Identifier: Apache-2.0
#include "codec/binary/connect_types.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include <sluice/base64.hpp>
#include <sluice/values/calendar.hpp>

#include "codec/binary/unscaled.hpp"
#include "codec/value/json.hpp"

namespace sluice::format {
namespace {

using ConnectMeaning = ConnectType::Meaning;

struct NamedConnectType {
  std::string_view name;
  ConnectType type;
};
constexpr auto kConnectTypes = std::to_array<NamedConnectType>({
    {"org.apache.kafka.connect.data.Decimal", {ConnectMeaning::kDecimal, 0}},
    {"org.apache.kafka.connect.data.Date", {ConnectMeaning::kDate, 0}},
    {"org.apache.kafka.connect.data.Time", {ConnectMeaning::kTime, 3}},
    {"org.apache.kafka.connect.data.Timestamp", {ConnectMeaning::kTimestamp, 3}},
    {"io.debezium.data.VariableScaleDecimal", {ConnectMeaning::kVariableDecimal, 0}},
    {"io.debezium.data.Bits", {ConnectMeaning::kBits, 0}},
    {"io.debezium.data.Json", {ConnectMeaning::kJson, 0}},
    {"io.debezium.time.Date", {ConnectMeaning::kDate, 0}},
    {"io.debezium.time.Time", {ConnectMeaning::kTime, 3}},
    {"io.debezium.time.MicroTime", {ConnectMeaning::kTime, 6}},
    {"io.debezium.time.NanoTime", {ConnectMeaning::kTime, 9}},
    {"io.debezium.time.Timestamp", {ConnectMeaning::kLocalTimestamp, 3}},
    {"io.debezium.time.MicroTimestamp", {ConnectMeaning::kLocalTimestamp, 6}},
    {"io.debezium.time.NanoTimestamp", {ConnectMeaning::kLocalTimestamp, 9}},
    {"io.debezium.time.MicroDuration", {ConnectMeaning::kTime, 6}},
    {"io.debezium.time.NanoDuration", {ConnectMeaning::kTime, 9}},
});

// Debezium's stand-ins for PostgreSQL's infinite timestamps. Version 3.7 writes the limits of a 64-bit integer instead.
constexpr std::int64_t kDebeziumInfinity = 9'223'372'036'825'200'000;
constexpr std::int64_t kDebeziumMinusInfinity = -9'223'372'036'832'400'000;
// Its infinite dates are day counts that have overflowed.
constexpr std::int64_t kDebeziumInfiniteDay = 2'146'033'979;
constexpr std::int64_t kDebeziumMinusInfiniteDay = -2'147'472'691;
// PostgreSQL's dates run from 4714 BC to 5874897 AD.
constexpr std::int64_t kFirstDatabaseDay = -2'440'588;
constexpr std::int64_t kLastDatabaseDay = 2'145'042'905;
// The length that Debezium gives a `bit varying` column without a limit.
constexpr std::int64_t kUnlimitedBits = INT32_MAX;
constexpr std::int64_t kPaddedBitsMax = 1 << 20;
constexpr std::int64_t kMissingParameter = INT64_MIN;

// Connect writes parameters as strings.
std::int64_t connect_parameter(const Value& parameters, std::string_view name) {
  const std::string_view text = member(parameters, name).text();
  return transform::is_json_number(text) ? Value::number(text).to_int64().value_or(kMissingParameter) : kMissingParameter;
}

std::string connect_bytes(const Value& value) {
  if (value.is(Kind::kBytes)) return std::string(value.text());
  std::optional<std::string> bytes = value.is(Kind::kString) ? base64_decode(value.text()) : std::nullopt;
  if (!bytes) throw FormatError(fmt::format("the Connect type needs bytes or base64, but the value is {}", describe(value.kind())));
  return std::move(*bytes);
}

std::int64_t connect_integer(const Value& value) {
  const std::optional<std::int64_t> number = value.to_int64();
  if (!number) throw FormatError(fmt::format("the Connect type needs a 64-bit integer, but the value is {}", describe(value.kind())));
  return *number;
}

// Writes ticks of 10^-digits seconds.
class ConnectClock {
 public:
  explicit ConnectClock(std::int64_t digits) : digits_(digits) {
    for (std::int64_t i = 0; i < digits; ++i) second_ *= 10;
  }

  // `time` follows the date.
  static std::string date(std::int64_t days, std::string_view time) {
    if (days < kFirstDatabaseDay || days > kLastDatabaseDay) throw FormatError("the date is outside the years 4714 BC to 5874897");
    std::string text;
    values::append_finite_date(days, text);
    values::use_database_year(text.append(time));
    return text;
  }
  // MySQL's TIME may be negative or longer than a day.
  [[nodiscard]] std::string time(std::int64_t ticks) const {
    const std::int64_t seconds = std::abs(ticks / second_);
    return fmt::format("{}{:02}:{:02}:{:02}.{:0{}}", ticks < 0 ? "-" : "", seconds / 3600, seconds / 60 % 60, seconds % 60,
                       std::abs(ticks % second_), digits_);
  }
  [[nodiscard]] std::string timestamp(std::int64_t ticks, std::string_view zone) const {
    // For a column with at most three fraction digits, Debezium may also scale the stand-in down to milliseconds.
    const auto is = [&](std::int64_t stand_in) { return digits_ < 9 && (ticks == stand_in || (digits_ == 3 && ticks == stand_in / 1000)); };
    if (is(kDebeziumInfinity) || is(INT64_MAX)) return "infinity";
    if (is(kDebeziumMinusInfinity) || is(INT64_MIN)) return "-infinity";
    const std::int64_t day = second_ * 86'400;
    return date(ticks / day - (ticks % day < 0 ? 1 : 0), fmt::format("T{}{}", time((ticks % day + day) % day), zone));
  }

 private:
  std::int64_t digits_;
  std::int64_t second_ = 1;
};

std::string connect_date(std::int64_t days) {
  if (days == kDebeziumInfiniteDay) return "infinity";
  return days == kDebeziumMinusInfiniteDay ? "-infinity" : ConnectClock::date(days, "");
}

// Debezium writes the bits as a little-endian number, and may omit its high zero bytes.
std::string connect_bits(std::string_view bytes, std::int64_t length) {
  if (length <= 0 || length == kUnlimitedBits) length = 1;
  if (length > kPaddedBitsMax) throw FormatError("a bit string is longer than the limit of 1,048,576 bits");
  std::string bits;
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte) bits += fmt::format("{:08b}", static_cast<unsigned char>(*byte));
  bits.erase(0, bits.find('1'));
  return fmt::format("{:0>{}}", bits, length);
}

std::string connect_bytea(const std::string& bytes) {
  // The sinks recognize the placeholder of an unchanged column as text.
  if (bytes == "__debezium_unavailable_value") return bytes;
  std::string text = "\\x";
  for (const char byte : bytes) {
    for (const int shift : {4, 0}) text += "0123456789abcdef"[static_cast<unsigned char>(byte) >> shift & 0xF];
  }
  return text;
}

// As text, a document would reach a jsonb column as one JSON string. A JSON string or null stays text, because its value would be taken
// for a document or for SQL's NULL. So does the placeholder for an unchanged value.
Value connect_document(const Value& value, Arena& arena) {
  if (value.is_container()) return value;
  const Value document = transform::parse_json(value.text(), arena).value_or(Value());
  return document.is(Kind::kNull) || document.is(Kind::kString) ? checked_string(value.text()) : document;
}

}  // namespace

ConnectType ConnectType::named(std::string_view name, const Value& parameters) {
  const auto* const found = std::ranges::find(kConnectTypes, name, &NamedConnectType::name);
  if (found == kConnectTypes.end()) return {};
  ConnectType type = found->type;
  if (type.meaning == Meaning::kDecimal) type.digits = connect_parameter(parameters, "scale");
  if (type.meaning == Meaning::kBits) type.digits = connect_parameter(parameters, "length");
  return type;
}

Value decode_connect_type(const ConnectType& type, const Value& value, Arena& arena) {
  if (value.is(Kind::kNull)) return value;
  const auto text = [&](const std::string& converted) { return Value::string(arena.copy(converted)); };
  switch (type.meaning) {
    case ConnectMeaning::kDecimal:
      if (value.is(Kind::kNumber)) return value;
      if (type.digits == kMissingParameter) throw FormatError("the schema of a Connect Decimal has no \"scale\" parameter");
      return decode_unscaled(connect_bytes(value), type.digits, arena);
    case ConnectMeaning::kVariableDecimal:
      return decode_unscaled(connect_bytes(member(value, "value")), connect_integer(member(value, "scale")), arena);
    case ConnectMeaning::kDate:
      return text(connect_date(connect_integer(value)));
    case ConnectMeaning::kTime:
      return text(ConnectClock(type.digits).time(connect_integer(value)));
    case ConnectMeaning::kTimestamp:
      return text(ConnectClock(type.digits).timestamp(connect_integer(value), "Z"));
    case ConnectMeaning::kLocalTimestamp:
      return text(ConnectClock(type.digits).timestamp(connect_integer(value), ""));
    case ConnectMeaning::kBits:
      return text(connect_bits(connect_bytes(value), type.digits));
    case ConnectMeaning::kBytes:
      return text(connect_bytea(connect_bytes(value)));
    case ConnectMeaning::kJson:
      return connect_document(value, arena);
    case ConnectMeaning::kNone:
      break;
  }
  return value;
}

}  // namespace sluice::format
