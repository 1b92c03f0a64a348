// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/format/connect/debezium_columns.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <map>

namespace sluice::format {
namespace {

// From PostgreSQL's pg_type.dat.
struct TypeOids {
  int scalar;
  int array;
};
constexpr TypeOids kByteaOids{17, 1001};
constexpr TypeOids kTextOids{25, 1009};
constexpr TypeOids kDateOids{1082, 1182};
constexpr TypeOids kTimeOids{1083, 1183};
constexpr TypeOids kTimestampOids{1114, 1115};
constexpr TypeOids kIntervalOids{1186, 1187};
constexpr TypeOids kNumericOids{1700, 1231};
constexpr TypeOids kJsonbOids{3802, 3807};
constexpr int kPaddedTextOid = 1042;
constexpr int kMysqlDecimalDigitsMax = 65;
constexpr int kMysqlBitsMax = 64;

// "Date" for io.debezium.time.Date. Empty for a type that neither Debezium nor Connect defines.
std::string_view short_type_name(std::string_view name) {
  if (!name.starts_with("io.debezium.") && !name.starts_with("org.apache.kafka.connect.data.")) return {};
  return name.substr(name.rfind('.') + 1);
}

bool is_geometry_name(std::string_view name) {
  return name == "Point" || name == "Geometry" || name == "Geography";
}

TypeOids type_oids(const Value& schema) {
  static const std::map<std::string_view, TypeOids> kTypes = {{"boolean", {16, 1000}},
                                                              {"int8", {21, 1005}},
                                                              {"int16", {21, 1005}},
                                                              {"int32", {23, 1007}},
                                                              {"int64", {20, 1016}},
                                                              {"float", {700, 1021}},
                                                              {"float32", {700, 1021}},
                                                              {"double", {701, 1022}},
                                                              {"float64", {701, 1022}},
                                                              {"string", kTextOids},
                                                              {"bytes", kByteaOids},
                                                              {"Decimal", kNumericOids},
                                                              {"VariableScaleDecimal", kNumericOids},
                                                              {"Date", kDateOids},
                                                              {"IsoDate", kDateOids},
                                                              {"Time", kTimeOids},
                                                              {"MicroTime", kTimeOids},
                                                              {"NanoTime", kTimeOids},
                                                              {"IsoTime", kTimeOids},
                                                              {"ZonedTime", {1266, 1270}},
                                                              {"Timestamp", kTimestampOids},
                                                              {"MicroTimestamp", kTimestampOids},
                                                              {"NanoTimestamp", kTimestampOids},
                                                              {"IsoTimestamp", kTimestampOids},
                                                              {"ZonedTimestamp", {1184, 1185}},
                                                              {"MicroDuration", kIntervalOids},
                                                              {"NanoDuration", kIntervalOids},
                                                              {"Interval", kIntervalOids},
                                                              {"Bits", {1562, 1563}},
                                                              {"Json", kJsonbOids},
                                                              {"Uuid", {2950, 2951}},
                                                              {"Xml", {142, 143}},
                                                              {"Point", {600, 1017}},
                                                              {"Geometry", kTextOids},
                                                              {"Geography", kTextOids}};
  for (const std::string_view name : {short_type_name(member(schema, "name").text()), member(schema, "type").text()}) {
    if (const auto found = kTypes.find(name); found != kTypes.end()) return found->second;
  }
  return kJsonbOids;
}

int schema_parameter(const Value& schema, std::string_view name, int fallback) {
  const std::string_view text = member(member(schema, "parameters"), name).text();
  std::from_chars(text.data(), text.data() + text.size(), fallback);
  return fallback;
}

// postgres_sink uses the type if it knows it, and mysql_sink prefers the base type. No type has a modifier, so that PostgreSQL does not
// round after the source column has been widened.
std::string describe_debezium_column(const Value& schema, bool key, DebeziumSource source) {
  const auto entry = [&](const auto& type, int base, int base_modifier = -1) {
    return fmt::format("[{},-1,{:d},{},{}]", type, key, base, base_modifier);
  };
  const std::string_view name = short_type_name(member(schema, "name").text());
  const int oid = member(schema, "type").text() == "array" ? type_oids(member(schema, "items")).array : type_oids(schema).scalar;
  if (name == "Decimal") {
    const int digits = std::clamp(schema_parameter(schema, "connect.decimal.precision", kMysqlDecimalDigitsMax), 1, 1000);
    const auto scale = static_cast<unsigned>(schema_parameter(schema, "scale", 0));
    return entry(oid, oid, (digits * 0x10000) + static_cast<int>(scale & 0x7FFU) + 4);
  }
  // A string of another database may come from a char(n) column.
  if (source != DebeziumSource::kMysql) return entry(oid, oid == kTextOids.scalar ? kPaddedTextOid : oid);
  if (oid == kTimeOids.scalar) return entry(kIntervalOids.scalar, oid);
  if (is_geometry_name(name)) return entry(R"("mysql:geometry")", kByteaOids.scalar);
  if (name == "FloatVector") return entry(kByteaOids.scalar, kByteaOids.scalar);
  if (name == "Bits") return entry(fmt::format("\"mysql:bit({})\"", schema_parameter(schema, "length", kMysqlBitsMax)), oid);
  return entry(oid, oid);
}

std::string little_endian_hex(std::uint32_t word) {
  return fmt::format("{:08x}", std::byteswap(word));
}

// MySQL stores the SRID before the WKB. PostGIS reads hexadecimal WKB.
std::string geometry_text(std::string_view name, const Value& value, DebeziumSource source) {
  if (name == "Point" && source != DebeziumSource::kMysql)
    return fmt::format("({},{})", member(value, "x").text(), member(value, "y").text());
  const std::string_view wkb = member(value, "wkb").text();
  if (wkb == "__debezium_unavailable_value") return std::string(wkb);
  if (!wkb.starts_with("\\x")) throw FormatError("a geometry has no bytes in \"wkb\"");
  const auto srid = static_cast<std::uint32_t>(member(value, "srid").to_int64().value_or(0));
  if (source == DebeziumSource::kMysql) return fmt::format("\\x{}{}", little_endian_hex(srid), wkb.substr(2));
  return srid == 0 ? std::string(wkb.substr(2)) : fmt::format("SRID={};{}", srid, wkb.substr(2));
}

// ISO 8601 gives a sign to the years outside 0 to 9999, and its year 0 is 1 BC.
Value with_database_year(const Value& time, Arena& arena) {
  const std::string_view text = time.text();
  if (text.starts_with('+')) return Value::string(text.substr(1));
  int year = 1;
  const char* const rest = std::from_chars(text.data(), text.data() + text.size(), year).ptr;
  if (year > 0) return time;
  return Value::string(arena.copy(fmt::format("{:04}{} BC", std::int64_t{1} - year, std::string_view(rest, text.data() + text.size()))));
}

std::string mysql_vector_text(const Value& vector) {
  std::string text = "\\x";
  for (const Value& item : vector.items()) {
    const std::string_view digits = item.text();
    float number = 0;
    if (std::from_chars(digits.data(), digits.data() + digits.size(), number).ec != std::errc())
      throw FormatError("an item of a vector is not a 32-bit float");
    text += little_endian_hex(std::bit_cast<std::uint32_t>(number));
  }
  return text;
}

}  // namespace

Value connect_field(const Value& schema, std::string_view name) {
  for (const Value& field : member(schema, "fields").items()) {
    if (member(field, "field").text() == name) return field;
  }
  return {};
}

DebeziumSource debezium_source(const Value& schema) {
  const std::string_view name = member(connect_field(schema, "source"), "name").text();
  return name.ends_with(".mysql.Source") || name.ends_with(".mariadb.Source") ? DebeziumSource::kMysql : DebeziumSource::kOther;
}

std::string describe_debezium_columns(const Value& row_schema, const Value& key, DebeziumSource source) {
  std::string text = "{";
  for (const Value& field : member(row_schema, "fields").items()) {
    const std::string_view name = member(field, "field").text();
    if (text.size() > 1) text += ',';
    text.append(to_json(Value::string(name))).append(":").append(describe_debezium_column(field, key.find(name) != nullptr, source));
  }
  return text + '}';
}

Value decode_debezium_value(std::string_view schema_name, const Value& value, DebeziumSource source, Arena& arena) {
  const std::string_view name = short_type_name(schema_name);
  // These types have no time zone, although Debezium ends them with Z.
  if (name.starts_with("Iso") && value.text().ends_with('Z')) return Value::string(value.text().substr(0, value.text().size() - 1));
  if (name == "ZonedTimestamp") return with_database_year(value, arena);
  if (is_geometry_name(name)) return Value::string(arena.copy(geometry_text(name, value, source)));
  if (name == "FloatVector" && source == DebeziumSource::kMysql) return Value::string(arena.copy(mysql_vector_text(value)));
  return value;
}

}  // namespace sluice::format
