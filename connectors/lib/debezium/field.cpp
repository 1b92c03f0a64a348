// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/debezium/field.hpp"

#include <utility>
#include <vector>

#include <sluice/change/table_info.hpp>
#include "connectors/lib/cdc/json_text.hpp"

namespace sluice::debezium {
namespace {

using cdc::json_quote, cdc::json_text;

// Debezium's name-based UUID of cdc::kUnavailableValue.
constexpr std::string_view kUnavailableUuid = "b68a35a7-17ad-35b3-af2a-ae46edb4545a";

struct Schema {
  std::string_view type;
  std::string_view zero = "0";  // in the database's text format
  std::string name = {};
  std::string details = "{}";   // an object with the members after "version"
  std::string children = "{}";  // an object with the members after "type"
  int version = 1;

  // Begins an object, to which the caller may add members.
  JsonWriter& begin(bool optional, JsonWriter& json) const {
    json.begin_object().key("type").string(type).raw_members(children).key("optional").boolean(optional);
    if (!name.empty()) json.key("name").string(name).key("version").number(version);
    return json.raw_members(details);
  }
};

// Schema::children of a struct.
std::string struct_children(const std::vector<std::string>& fields) {
  return json_text([&](JsonWriter& json) {
    json.begin_object().key("fields").begin_array();
    for (const std::string& field : fields) json.raw(field);
    json.end_array().end_object();
  });
}

// Schema::details of a logical type.
std::string parameter_details(const std::vector<std::pair<std::string_view, std::string>>& parameters) {
  return json_text([&](JsonWriter& json) {
    json.begin_object().key("parameters").begin_object();
    for (const auto& [name, value] : parameters) json.key(name).string(value);
    json.end_object().end_object();
  });
}

std::string field_schema(const Schema& schema, std::string_view name, bool optional) {
  return json_text([&](JsonWriter& json) { schema.begin(optional, json).key("field").string(name).end_object(); });
}

Schema map_schema(bool optional_values) {
  const Schema text{"string"};
  std::string children = json_text([&](JsonWriter& json) {
    text.begin(/*optional=*/false, json.begin_object().key("keys")).end_object();
    text.begin(optional_values, json.key("values")).end_object();
    json.end_object();
  });
  return {.type = "map", .zero = "", .children = std::move(children)};
}

Schema array_schema(const Schema& item) {
  std::string children = json_text([&](JsonWriter& json) {
    item.begin(/*optional=*/true, json.begin_object().key("items")).end_object();
    json.end_object();
  });
  return {.type = "array", .zero = "{}", .children = std::move(children)};
}

Schema decimal_schema(const Column& column, cdc::DecimalMode mode) {
  if (mode != cdc::DecimalMode::kPrecise) return {mode == cdc::DecimalMode::kDouble ? "double" : "string"};
  if (column.type == Type::kVariableDecimal) {
    return {"struct", "0", "io.debezium.data.VariableScaleDecimal", R"({"doc":"Variable scaled decimal"})",
            struct_children({plain_field("int32", "scale"), plain_field("bytes", "value")})};
  }
  std::vector<std::pair<std::string_view, std::string>> parameters{{"scale", std::to_string(column.scale)}};
  if (column.precision != 0) parameters.emplace_back("connect.decimal.precision", std::to_string(column.precision));
  return {"bytes", "0", "org.apache.kafka.connect.data.Decimal", parameter_details(parameters)};
}

Schema temporal_schema(const Column& column, cdc::TimeMode mode, const std::string& name) {
  const std::string_view zero = column.type == Type::kTime ? "00:00" : "1970-01-01";
  if (mode == cdc::TimeMode::kIsoString) return {"string", zero, "io.debezium.time.Iso" + name};
  if (column.type != Type::kDate && !counts_milliseconds(column, mode)) return {"int64", zero, "io.debezium.time.Micro" + name};
  return {column.type == Type::kTimestamp ? "int64" : "int32", zero,
          (mode == cdc::TimeMode::kConnect ? "org.apache.kafka.connect.data." : "io.debezium.time.") + name};
}

Schema geometry_schema(bool is_point) {
  const std::string wkb = plain_field("bytes", "wkb", is_point);
  const std::string srid = plain_field("int32", "srid", /*optional=*/true);
  if (is_point) {
    return {"struct", "(0,0)", "io.debezium.data.geometry.Point", R"json({"doc":"Geometry (POINT)"})json",
            struct_children({plain_field("double", "x"), plain_field("double", "y"), wkb, srid})};
  }
  const std::string extensions = field_schema(map_schema(/*optional_values=*/false), "extensions", /*optional=*/true);
  return {"struct", "(0,0)", "io.debezium.data.geometry.Geometry", R"({"doc":"Geometry"})", struct_children({wkb, srid, extensions}), 2};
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
      return {"bytes", "", "io.debezium.data.Bits", parameter_details({{"length", std::to_string(column.precision)}})};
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
      return {"string", "", name, column.labels ? parameter_details({{"allowed", *column.labels}}) : "{}"};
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
    return json_text([](JsonWriter& json) { cdc::write_numbers(cdc::kUnavailableValue, json); });
  }
  if (!column.is_array || out.empty()) return out;
  return json_text([&](JsonWriter& json) { json.begin_array().raw(out).end_array(); });
}

}  // namespace

std::string plain_field(std::string_view type, std::string_view name, bool optional) {
  return field_schema(Schema{type}, name, optional);
}

Field::Field(Column described, const Settings& settings) : column(std::move(described)) {
  const Schema scalar = scalar_schema(column, settings);
  const Schema whole = column.is_array ? array_schema(scalar) : scalar;
  stand_in = default_json(column, settings, scalar);
  JsonWriter json(schema, JsonWriter::Text::kUnchecked);
  whole.begin(column.nullable, json);
  if (!stand_in.empty()) json.key("default").raw(stand_in);
  json.key("field").string(column.name).end_object();
  placeholder = placeholder_json(column, settings, scalar);
  if (column.nullable && (stand_in.empty() || !settings.replace_null_with_default)) stand_in = "null";
  if (!stand_in.empty()) return;
  Column without_fraction = column;
  without_fraction.precision = 0;
  append_value(without_fraction, settings, whole.zero, stand_in);
}

}  // namespace sluice::debezium
