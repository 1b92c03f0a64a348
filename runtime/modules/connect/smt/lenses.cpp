// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/smt/lenses.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "codec/value/json.hpp"
#include "runtime/base/text.hpp"

namespace sluice::smt {
namespace {

// These addresses keep the two kinds of schema apart in the cache.
constexpr char kSimpleJsonOwner = 'j';
constexpr char kMessageKeyOwner = 'k';

// A null counts as a string.
Type simple_json_type(const Value& json) {
  if (json.is(Kind::kNumber)) return json.text().find_first_of(".eE") == std::string_view::npos ? Type::kInt64 : Type::kDouble;
  if (json.is_container()) return json.is(Kind::kArray) ? Type::kArray : Type::kStruct;
  return json.is(Kind::kBool) ? Type::kBoolean : Type::kString;
}

// Values with the same signature have the same schema. An array's first element gives the schema of all.
void append_simple_signature(const Value& json, std::string& out) {
  out += static_cast<char>('a' + static_cast<int>(simple_json_type(json)));
  if (!json.items().empty()) append_simple_signature(json.items().front(), out);
  for (const Field& field : json.fields()) {
    out += fmt::format("{}:{}", field.name.size(), field.name);
    append_simple_signature(field.value, out);
  }
  out += ')';
}

std::string simple_signature(const Value& json) {
  std::string out;
  append_simple_signature(json, out);
  return out;
}

// Whether Connect accepts `item` for the schema of `first`. Neither contains an empty array.
bool fits_first_element(const Value& first, const Value& item) {
  if (is_null(item)) return !first.is(Kind::kObject);
  if (simple_json_type(first) != simple_json_type(item)) return false;
  if (item.is(Kind::kObject)) return simple_signature(first) == simple_signature(item);
  return std::ranges::all_of(item.items(), [&](const Value& inner) { return fits_first_element(first.items().front(), inner); });
}

Value simple_json_value(const Value& json, std::string_view name, Arena& arena) {
  if (arena.over_limit()) throw DataError("the decoded record needs too much memory");
  if (is_null(json)) return {};
  const auto problem = [&](std::string_view what) {
    return DataError(fmt::format("{}: JsonSimpleConverter has no schema for {}", clean_text(name, 80), what));
  };
  const Type type = simple_json_type(json);
  if (type == Type::kDouble) return real_value(type, read_real(type, json.text()), arena);
  if (type == Type::kInt64) {
    const auto number = json.to_int64();
    if (!number) throw problem("an integer of more than 64 bits");
    return integer_value(type, *number, arena);
  }
  if (!json.is_container()) return tagged(type, json);
  if (type == Type::kArray && json.items().empty()) throw problem("an empty array");
  Value out = tagged(type, type == Type::kArray ? Value::array() : Value::object());
  for (const Field& field : json.fields()) out.append(arena, field.name, simple_json_value(field.value, field.name, arena));
  for (const Value& item : json.items()) {
    out.push(arena, simple_json_value(item, name, arena));
    if (out.items().size() > 1 && !fits_first_element(json.items().front(), item)) throw problem("an array whose elements differ in type");
  }
  return out;
}

// Only structs are required. Each is named after its field.
Schema simple_json_schema(const Value& json, std::string_view name, SchemaCache& schemas) {
  Schema out{.type = simple_json_type(json), .optional = !json.is(Kind::kObject)};
  if (out.type == Type::kArray) out.items = schemas.add(simple_json_schema(json.items().front(), name, schemas));
  if (out.type != Type::kStruct) return out;
  std::string own_name(name);
  std::ranges::replace(own_name, '/', '_');
  schemas.charge(own_name.size());
  out.name = schemas.arena().copy(own_name);
  for (const Field& field : json.fields()) {
    schemas.charge(field.name.size());
    out.members.push_back({schemas.arena().copy(field.name), schemas.add(simple_json_schema(field.value, field.name, schemas))});
  }
  return out;
}

}  // namespace

Datum simple_json(std::string_view text, std::string_view name, Arena& arena, SchemaCache& schemas) {
  Value json;
  if (text.find_first_not_of(" \t\r\n") != std::string_view::npos) {
    const auto parsed = transform::parse_json(text, arena);
    if (!parsed) throw DataError(std::string(parsed.error().message()));
    json = *parsed;
  }
  const Value value = simple_json_value(json, name, arena);
  const auto make = [&] { return simple_json_schema(json, name, schemas); };
  return {schemas.derive(&kSimpleJsonOwner, nullptr, make, simple_signature(json).append(name)), value};
}

Datum message_key(std::string_view topic, std::string_view schema_name, Arena& arena, SchemaCache& schemas) {
  const auto make = [&] {
    const Schema* const text = schemas.add({.type = Type::kString});
    return Schema{.name = schema_name, .members = {{"topic", text}, {"id", text}}};
  };
  Value key = tagged(Type::kStruct, Value::object());
  key.append(arena, "topic", string_value(topic));
  key.append(arena, "id", string_value("0"));
  return {schemas.derive(&kMessageKeyOwner, nullptr, make, schema_name), key};
}

}  // namespace sluice::smt
