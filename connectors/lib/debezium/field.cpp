// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/debezium/field.hpp"

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include "connectors/lib/sql/text.hpp"

namespace sluice::debezium {
namespace {

using cdc::json_quote;

// Debezium's name-based UUID of cdc::kUnavailableValue.
constexpr std::string_view kUnavailableUuid = "b68a35a7-17ad-35b3-af2a-ae46edb4545a";

struct Schema {
  std::string_view type;
  std::string_view zero = "0";  // in the database's text format
  std::string name = {};
  std::string details = {};   // the members after "version"
  std::string children = {};  // the members after "type"
  int version = 1;

  // Lacks the closing brace.
  [[nodiscard]] std::string open(bool optional) const {
    return fmt::format(R"({{"type":"{}"{},"optional":{}{}{})", type, children, optional,
                       name.empty() ? "" : fmt::format(R"(,"name":"{}","version":{})", name, version), details);
  }
};

Schema map_schema(bool optional_values) {
  const Schema text{"string"};
  return {.type = "map",
          .zero = "",
          .children = fmt::format(R"(,"keys":{}}},"values":{}}})", text.open(/*optional=*/false), text.open(optional_values))};
}

Schema decimal_schema(const Column& column, cdc::DecimalMode mode) {
  if (mode != cdc::DecimalMode::kPrecise) return {mode == cdc::DecimalMode::kDouble ? "double" : "string"};
  if (column.type == Type::kVariableDecimal) {
    return {"struct", "0", "io.debezium.data.VariableScaleDecimal", R"(,"doc":"Variable scaled decimal")",
            fmt::format(R"(,"fields":[{},{}])", plain_field("int32", "scale"), plain_field("bytes", "value"))};
  }
  return {"bytes", "0", "org.apache.kafka.connect.data.Decimal",
          fmt::format(R"(,"parameters":{{"scale":"{}"{}}})", column.scale,
                      column.precision == 0 ? "" : fmt::format(R"(,"connect.decimal.precision":"{}")", column.precision))};
}

Schema temporal_schema(const Column& column, cdc::TimeMode mode, const std::string& name) {
  const std::string_view zero = column.type == Type::kTime ? "00:00" : "1970-01-01";
  if (mode == cdc::TimeMode::kIsoString) return {"string", zero, "io.debezium.time.Iso" + name};
  if (column.type != Type::kDate && !counts_milliseconds(column, mode)) return {"int64", zero, "io.debezium.time.Micro" + name};
  return {column.type == Type::kTimestamp ? "int64" : "int32", zero,
          (mode == cdc::TimeMode::kConnect ? "org.apache.kafka.connect.data." : "io.debezium.time.") + name};
}

Schema geometry_schema(bool is_point) {
  const std::string shared = plain_field("bytes", "wkb", is_point) + ',' + plain_field("int32", "srid", /*optional=*/true);
  if (is_point) {
    return {"struct", "(0,0)", "io.debezium.data.geometry.Point", R"json(,"doc":"Geometry (POINT)")json",
            fmt::format(R"(,"fields":[{},{},{}])", plain_field("double", "x"), plain_field("double", "y"), shared)};
  }
  const std::string extensions = map_schema(/*optional_values=*/false).open(/*optional=*/true);
  return {"struct",
          "(0,0)",
          "io.debezium.data.geometry.Geometry",
          R"(,"doc":"Geometry")",
          fmt::format(R"(,"fields":[{},{},"field":"extensions"}}])", shared, extensions),
          2};
}

Schema scalar_schema(const Column& column, const Settings& settings) {
  const std::string name = column.logical_name.empty() ? "" : "io.debezium." + column.logical_name;
  switch (column.type) {
    case Type::kBool:
      return {"boolean"};
    case Type::kInt8:
      return {"int8"};
    case Type::kInt16:
      return {"int16"};
    case Type::kInt32:
      return {"int32", "0", name};
    case Type::kInt64:
      return {"int64"};
    case Type::kUnsigned64:
      return settings.unsigned_bigints == cdc::UnsignedMode::kLong ? Schema{"int64"} : decimal_schema(column, cdc::DecimalMode::kPrecise);
    case Type::kFloat:
      return {"float"};
    case Type::kDouble:
    case Type::kWidenedFloat:
      return {"double"};
    case Type::kDecimal:
    case Type::kVariableDecimal:
    case Type::kMoney:
      return decimal_schema(column, settings.decimals);
    case Type::kBytes:
      return {settings.binary == cdc::BinaryMode::kBytes ? "bytes" : "string", "\\x"};
    case Type::kBits:
    case Type::kVaryingBits:
    case Type::kPaddedBits:
      return {"bytes", "", "io.debezium.data.Bits", fmt::format(R"(,"parameters":{{"length":"{}"}})", column.precision)};
    case Type::kDate:
      return temporal_schema(column, settings.times, "Date");
    case Type::kTime:
      return temporal_schema(column, settings.times, "Time");
    case Type::kTimestamp:
      return temporal_schema(column, settings.times, "Timestamp");
    case Type::kZonedTime:
      return {"string", "00:00+00", "io.debezium.time.ZonedTime"};
    case Type::kZonedTimestamp:
      return {"string", "1970-01-01", "io.debezium.time.ZonedTimestamp"};
    case Type::kInterval:
      if (settings.intervals == cdc::IntervalMode::kString) return {"string", "00:00", "io.debezium.time.Interval"};
      return {"int64", "00:00", "io.debezium.time.MicroDuration"};
    case Type::kHstore:
      if (settings.hstores == cdc::HstoreMode::kMap) return map_schema(/*optional_values=*/true);
      return {"string", "", "io.debezium.data.Json"};
    case Type::kPoint:
    case Type::kMysqlPoint:
    case Type::kMysqlGeometry:
      return geometry_schema(column.type != Type::kMysqlGeometry);
    case Type::kUuid:
      return {"string", "", "io.debezium.data.Uuid"};
    default:
      return {"string", "", name, column.labels ? fmt::format(R"(,"parameters":{{"allowed":{}}})", json_quote(*column.labels)) : ""};
  }
}

// Empty if the schema has no default. JsonConverter would read the default in place of NULL, so a nullable column gets one only
// with `drop_in`.
std::string default_json(const Column& column, const Settings& settings, const Schema& scalar) {
  std::string out;
  if (column.nullable && !settings.drop_in) return out;
  if (column.is_array || scalar.type == "struct" || !(column.constant_default || column.computed_default)) return out;
  std::string zero(scalar.zero);
  if (column.type == Type::kUuid) zero = "00000000-0000-0000-0000-000000000000";
  if (column.logical_name == "data.Json") zero = "{}";
  append_scalar(column, settings, column.constant_default.value_or(zero), out);
  return out;
}

std::string placeholder_json(const Column& column, const Settings& settings, const Schema& scalar) {
  const std::string text = json_quote(cdc::kUnavailableValue);
  std::string out;
  if (column.type == Type::kHstore) {
    append_scalar(column, settings, text + "=>" + text, out);
  } else if (scalar.type == "string") {
    out = column.type == Type::kUuid ? json_quote(kUnavailableUuid) : text;
  } else if (column.type == Type::kBytes) {
    append_base64(cdc::kUnavailableValue, out);
  } else if (column.is_array && (scalar.type.starts_with("int") || scalar.type == "float" || scalar.type == "double")) {
    for (const char c : cdc::kUnavailableValue) sql::append_item(out, std::to_string(c), ",");
  }
  return column.is_array && !out.empty() ? '[' + out + ']' : out;
}

}  // namespace

std::string plain_field(std::string_view type, std::string_view name, bool optional) {
  return fmt::format(R"({},"field":"{}"}})", Schema{type}.open(optional), name);
}

Field::Field(Column described, const Settings& settings) : column(std::move(described)), label(json_quote(column.name) + ':') {
  const Schema scalar = scalar_schema(column, settings);
  const Schema whole =
      column.is_array ? Schema{.type = "array", .zero = "{}", .children = R"(,"items":)" + scalar.open(/*optional=*/true) + '}'} : scalar;
  stand_in = default_json(column, settings, scalar);
  schema = fmt::format(R"({}{}{},"field":{}}})", whole.open(column.nullable), stand_in.empty() ? "" : R"(,"default":)", stand_in,
                       json_quote(column.name));
  placeholder = placeholder_json(column, settings, scalar);
  if (column.nullable && (stand_in.empty() || !settings.replace_null_with_default)) stand_in = "null";
  if (!stand_in.empty()) return;
  Column without_fraction = column;
  without_fraction.precision = 0;
  append_value(without_fraction, settings, whole.zero, stand_in);
}

}  // namespace sluice::debezium
