// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/debezium_columns.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <map>
#include <sluice/change/postgres_oids.hpp>
#include <sluice/values/calendar.hpp>

namespace sluice::format {
namespace {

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

std::uint32_t connect_type_oid(const Value& schema) {
  static const std::map<std::string_view, std::uint32_t> kTypes = {{"boolean", oid::kBool},
                                                                   {"int8", oid::kInt2},
                                                                   {"int16", oid::kInt2},
                                                                   {"int32", oid::kInt4},
                                                                   {"int64", oid::kInt8},
                                                                   {"float", oid::kFloat4},
                                                                   {"float32", oid::kFloat4},
                                                                   {"double", oid::kFloat8},
                                                                   {"float64", oid::kFloat8},
                                                                   {"string", oid::kText},
                                                                   {"bytes", oid::kBytea},
                                                                   {"Decimal", oid::kNumeric},
                                                                   {"VariableScaleDecimal", oid::kNumeric},
                                                                   {"Date", oid::kDate},
                                                                   {"IsoDate", oid::kDate},
                                                                   {"Time", oid::kTime},
                                                                   {"MicroTime", oid::kTime},
                                                                   {"NanoTime", oid::kTime},
                                                                   {"IsoTime", oid::kTime},
                                                                   {"ZonedTime", oid::kTimeTz},
                                                                   {"Timestamp", oid::kTimestamp},
                                                                   {"MicroTimestamp", oid::kTimestamp},
                                                                   {"NanoTimestamp", oid::kTimestamp},
                                                                   {"IsoTimestamp", oid::kTimestamp},
                                                                   {"ZonedTimestamp", oid::kTimestampTz},
                                                                   {"MicroDuration", oid::kInterval},
                                                                   {"NanoDuration", oid::kInterval},
                                                                   {"Interval", oid::kInterval},
                                                                   {"Bits", oid::kVarbit},
                                                                   {"Json", oid::kJsonb},
                                                                   {"Uuid", oid::kUuid},
                                                                   {"Xml", oid::kXml},
                                                                   {"Point", oid::kPoint},
                                                                   {"Geometry", oid::kText},
                                                                   {"Geography", oid::kText}};
  for (const std::string_view name : {short_type_name(member(schema, "name").text()), member(schema, "type").text()}) {
    if (const auto found = kTypes.find(name); found != kTypes.end()) return found->second;
  }
  return oid::kJsonb;
}

int schema_parameter(const Value& schema, std::string_view name, int fallback) {
  const std::string_view text = member(member(schema, "parameters"), name).text();
  std::from_chars(text.data(), text.data() + text.size(), fallback);
  return fallback;
}

// postgres_sink uses the type if it knows it, and mysql_sink prefers the base type. No type has a modifier, so that PostgreSQL does not
// round after the source column has been widened.
std::string describe_debezium_column(const Value& schema, bool key, DebeziumSource source) {
  const auto entry = [&](const auto& type, std::uint32_t base, std::int64_t base_modifier = -1) {
    return fmt::format("[{},-1,{:d},{},{}]", type, key, base, base_modifier);
  };
  const std::string_view name = short_type_name(member(schema, "name").text());
  const std::uint32_t id =
      member(schema, "type").text() == "array" ? oid::array_of(connect_type_oid(member(schema, "items"))) : connect_type_oid(schema);
  if (name == "Decimal") {
    const int digits = std::clamp(schema_parameter(schema, "connect.decimal.precision", kMysqlDecimalDigitsMax), 1, 1000);
    return entry(id, id, oid::numeric_modifier(digits, schema_parameter(schema, "scale", 0)));
  }
  // A string of another database may come from a char(n) column.
  if (source != DebeziumSource::kMysql) return entry(id, id == oid::kText ? oid::kBpchar : id);
  if (id == oid::kTime) return entry(oid::kInterval, id);
  if (is_geometry_name(name)) return entry(R"("mysql:geometry")", oid::kBytea);
  if (name == "FloatVector") return entry(oid::kBytea, oid::kBytea);
  if (name == "Bits") return entry(fmt::format("\"mysql:bit({})\"", schema_parameter(schema, "length", kMysqlBitsMax)), id);
  return entry(id, id);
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

Value with_database_year(const Value& time, Arena& arena) {
  std::string text(time.text());
  values::use_database_year(text);
  return text == time.text() ? time : Value::string(arena.copy(text));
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
