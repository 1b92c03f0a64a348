// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/smt/nested_row.hpp"

#include <algorithm>

#include <sluice/change/table.hpp>
#include <sluice/utf8.hpp>

#include "codec/binary/connect_types.hpp"
#include "core/base/parse_number.hpp"
#include "runtime/modules/connect/smt/converter.hpp"

namespace sluice::smt {
namespace {

constexpr int kIcebergDecimalDigits = 38;

// Neither original knows Debezium's logical types.
bool is_connect_time(const Schema& schema) {
  return schema.name == kDateName || schema.name == kTimeName || schema.name == kTimestampName;
}

sluice::Type declared_column_type(const Schema& schema) {
  if (schema.name == kDecimalName) {
    const int scale = parse_number<int>(format::member(schema.parameters, "scale").text()).value_or(0);
    return {.kind = TypeKind::kDecimal, .precision = kIcebergDecimalDigits, .scale = std::clamp(scale, 0, kIcebergDecimalDigits)};
  }
  if (is_connect_time(schema)) return parse_type(schema.name == kDateName ? "date" : schema.name == kTimeName ? "time" : "timestamptz");
  if (schema.type == Type::kInt8) return {.kind = TypeKind::kInt16};
  if (schema.type == Type::kBytes) return {.kind = TypeKind::kBinary};
  if (schema.type == Type::kArray) return {.kind = TypeKind::kList, .children = {declared_column_type(*schema.items)}};
  if (schema.type == Type::kMap)
    return {.kind = TypeKind::kMap, .children = {declared_column_type(*schema.keys), declared_column_type(*schema.items)}};
  if (schema.type != Type::kStruct) return parse_type(type_name(schema.type));
  sluice::Type type{.kind = TypeKind::kStruct};
  for (const Member& member : schema.members) {
    type.names.emplace_back(member.name);
    type.children.push_back(declared_column_type(*member.schema));
  }
  return type;
}

// The type is unknown for null, and for a container without a typed value.
sluice::Type inferred_column_type(const Value& value) {
  if (is_null(value)) return {};
  if (class_of(value) == Type::kInstant) return parse_type("timestamptz");
  if (value.is(Kind::kBool)) return {.kind = TypeKind::kBool};
  if (value.is(Kind::kNumber)) return {.kind = class_of(value) <= Type::kInt64 ? TypeKind::kInt64 : TypeKind::kDouble};
  if (!value.is_container()) return {.kind = TypeKind::kString};
  for (const Value& item : value.items()) {
    if (sluice::Type element = inferred_column_type(item); element.kind != TypeKind::kUnknown)
      return {.kind = TypeKind::kList, .children = {std::move(element)}};
  }
  sluice::Type type{.kind = TypeKind::kStruct};
  for (const Field& field : value.fields()) {
    sluice::Type member = inferred_column_type(field.value);
    if (member.kind == TypeKind::kUnknown) continue;
    type.names.emplace_back(field.name);
    type.children.push_back(std::move(member));
  }
  return type.children.empty() ? sluice::Type() : type;
}

class NestedRowFormat {
 public:
  explicit NestedRowFormat(Settings& settings) : is_iceberg_(settings.choice("dialect", {"iceberg", "clickhouse"}) == "iceberg") {}

  void operator()(Message& message) const {
    const Datum row = message.value;
    message.is_dropped = is_null(row.value);
    if (message.is_dropped) return;
    message.key = {};
    message.headers.clear();
    std::string_view text = row.value.text();
    if (is_iceberg_ || !row.value.is(Kind::kString)) {
      row.require_fields();
      text = message.arena.copy(format::to_json(json_value(row.schema, row.value, message.arena)));
    }
    message.value = {.value = tagged(Type::kBytes, Value::bytes(text))};
    if (!is_iceberg_) return;
    const TableSchema table = table_of(row.schema != nullptr ? declared_column_type(*row.schema) : inferred_column_type(row.value));
    message.headers.emplace_back(cdc::kTableSchemaHeader, message.arena.copy(format_table_schema(table)));
  }

 private:
  [[nodiscard]] Value json_value(const Schema* schema, const Value& value, Arena& arena) const {
    static const Schema kInstant{.type = Type::kInt64, .name = kTimestampName};
    format::check_limits(0, arena);
    if (is_null(value)) return schema == nullptr || is_null(schema->fallback) ? value : json_value(schema, schema->fallback, arena);
    if (class_of(value) == Type::kInstant && schema == nullptr) schema = &kInstant;
    if (class_of(value) == Type::kBytes && !is_iceberg_) {
      if (!is_utf8(value.text())) throw DataError("bytes that are not UTF-8 cannot be sent to ClickHouse; encode them as text");
      return Value::string(value.text());
    }
    if (!value.is_container() || (class_of(value) == Type::kMap && value.is(Kind::kArray))) {
      const Value json = Converter{.numeric_decimals = true}.to_json(schema, value, arena);
      if (schema == nullptr || !is_connect_time(*schema)) return json;
      return format::decode_connect_type(format::ConnectType::named(*schema->name, schema->parameters), json, arena);
    }
    const Schema* const items = schema != nullptr ? schema->items : nullptr;
    Value out = value.is(Kind::kObject) ? Value::object() : Value::array();
    for (const Value& item : value.items()) out.push(arena, json_value(items, item, arena));
    for (const Field& field : value.fields()) {
      const bool is_member = schema != nullptr && schema->type == Type::kStruct;
      out.append(arena, field.name, json_value(is_member ? &schema->require(field.name) : items, field.value, arena));
    }
    return out;
  }

  bool is_iceberg_;
};

}  // namespace

std::function<void(Message&)> read_nested_row_format(Settings& settings) {
  (void)settings.require("type");
  const NestedRowFormat rows(settings);
  settings.finish();
  return rows;
}

}  // namespace sluice::smt
