// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/smt/converter.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sluice/base64.hpp>
#include <sluice/utf8.hpp>

#include "codec/binary/unscaled.hpp"
#include "codec/value/json.hpp"
#include "core/base/parse_number.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/connect/smt/avro/avro_converter.hpp"
#include "runtime/modules/connect/smt/bson.hpp"
#include "runtime/modules/connect/smt/lenses.hpp"

namespace sluice::smt {
namespace {

using format::member;

Value parsed_json(std::string_view text, Arena& arena) {
  auto value = transform::parse_json(text, arena);
  if (!value) throw DataError(std::string(value.error().message()));
  return *value;
}

std::int64_t decimal_scale(const Schema& schema) {
  const auto scale = parse_number<std::int32_t>(member(schema.parameters, "scale").text());
  if (!scale) throw DataError("a Decimal schema needs the parameter \"scale\"");
  return *scale;
}

bool is_time_schema(const Schema& schema) {
  return schema.name == kDateName || schema.name == kTimeName || schema.name == kTimestampName;
}

// Turns parsed JSON into Connect values and schemas.
struct JsonReader {
  bool use_default;
  Arena& arena;

  [[noreturn]] static void mismatch(Type type, const Value& json) {
    throw DataError(fmt::format("expected a valid {}, found {}", type_name(type), transform::describe(json.kind())));
  }

  static Type inferred_type(const Value& json) {
    if (json.is(Kind::kNumber)) return json.text().find_first_of(".eE") == std::string_view::npos ? Type::kInt64 : Type::kDouble;
    if (json.is_container()) return json.is(Kind::kArray) ? Type::kArray : Type::kMap;
    return json.is(Kind::kBool) ? Type::kBoolean : Type::kString;
  }

  [[nodiscard]] Value value(const Schema* schema, const Value& json) const {
    if (arena.over_limit()) throw DataError("the decoded record needs too much memory");
    if (is_null(json)) {
      if (schema != nullptr && use_default && !is_null(schema->fallback)) return schema->fallback;
      if (schema != nullptr && !schema->optional) throw DataError(fmt::format("a required {} is null or missing", type_name(schema->type)));
      return {};
    }
    const Type type = schema != nullptr ? schema->type : inferred_type(json);
    if (schema != nullptr && schema->name == kDecimalName) return decimal(*schema, json);
    if (schema != nullptr && is_time_schema(*schema)) {
      const std::int64_t number = scalar(schema->name == kTimestampName ? Type::kInt64 : Type::kInt32, json).to_int64().value_or(0);
      if (schema->name == kTimeName && (number < 0 || number > kDayMs)) throw DataError("a Time must be within one day");
      return integer_value(Type::kInstant, schema->name == kDateName ? number * kDayMs : number, arena);
    }
    if (type == Type::kStruct && schema != nullptr) return structure(*schema, json);
    return type == Type::kArray || type == Type::kMap ? collection(type, schema, json) : scalar(type, json);
  }

  // Connect reads a value of the wrong type as 0, false or null, and wraps an integer that is too large. This fails instead.
  [[nodiscard]] Value scalar(Type type, const Value& json) const {
    if (type <= Type::kInt64) {
      const Value number = integer_value(type, json.to_int64().value_or(0), arena);
      if (number.to_int64() != json.to_int64()) mismatch(type, json);
      return number;
    }
    if (type <= Type::kDouble) {
      const bool is_special = json.text() == "NaN" || json.text() == "Infinity" || json.text() == "-Infinity";
      if (!json.is(Kind::kNumber) && !is_special) mismatch(type, json);
      return real_value(type, read_real(type, json.text()) + 0.0, arena);  // Connect reads -0.0 as 0.0
    }
    if (!json.is(type == Type::kBoolean ? Kind::kBool : Kind::kString)) mismatch(type, json);
    if (type != Type::kBytes) return tagged(type, json);
    const auto bytes = base64_decode(json.text());
    if (!bytes) mismatch(type, json);
    return tagged(type, Value::bytes(arena.copy(*bytes)));
  }

  [[nodiscard]] Value decimal(const Schema& schema, const Value& json) const {
    if (json.is(Kind::kNumber)) return tagged(Type::kDecimal, json);
    const std::string_view bytes = scalar(Type::kBytes, json).text();
    if (bytes.empty()) mismatch(Type::kDecimal, json);
    return tagged(Type::kDecimal, format::decode_unscaled(bytes, decimal_scale(schema), arena));
  }

  [[nodiscard]] Value structure(const Schema& schema, const Value& json) const {
    if (!json.is(Kind::kObject)) mismatch(Type::kStruct, json);
    Value out = tagged(Type::kStruct, Value::object());
    for (const auto& [name, inner] : schema.members) {
      const std::size_t at = out.fields().size();
      const bool is_in_place = at < json.fields().size() && json.fields()[at].name == name;
      try {
        out.append(arena, name, value(inner, is_in_place ? json.fields()[at].value : member(json, name)));
      } catch (const DataError& e) {
        throw DataError(fmt::format("{}: {}", clean_text(name, 80), e.what()));
      }
    }
    return out;
  }

  [[nodiscard]] Value collection(Type type, const Schema* schema, const Value& json) const {
    const Schema* const items = schema != nullptr ? schema->items : nullptr;
    const Schema* const keys = schema != nullptr ? schema->keys : nullptr;
    const bool is_object = type == Type::kMap && (keys == nullptr || keys->type == Type::kString);
    if (!json.is(is_object ? Kind::kObject : Kind::kArray)) mismatch(type, json);
    Value out = tagged(type, is_object ? Value::object() : Value::array());
    for (const Field& field : json.fields()) out.append(arena, field.name, value(items, field.value));
    for (const Value& item : json.items()) {
      if (type == Type::kMap && item.items().size() != 2) mismatch(type, item);
      Value entry = type == Type::kMap ? Value::array() : value(items, item);
      for (std::size_t i = 0; type == Type::kMap && i < 2; ++i) entry.push(arena, value(i == 0 ? keys : items, item.items()[i]));
      out.push(arena, entry);
    }
    order_as_hash_map(out);
    return out;
  }

  [[nodiscard]] const Schema* schema(const Value& json, SchemaCache& schemas) const {
    const auto text = [&](std::string_view key) {
      return member(json, key).is(Kind::kString) ? std::optional(member(json, key).text()) : std::nullopt;
    };
    Schema out{.type = Type::kInt8,
               .optional = member(json, "optional").is_true(),
               .name = text("name"),
               .version = member(json, "version").to_int64(),
               .doc = text("doc")};
    while (type_name(out.type) != text("type")) {
      if (out.type == Type::kStruct) throw DataError("a schema has no valid \"type\"");
      out.type = static_cast<Type>(static_cast<int>(out.type) + 1);
    }
    if (out.type == Type::kMap) out.keys = schema(member(json, "keys"), schemas);
    if (out.type == Type::kMap || out.type == Type::kArray)
      out.items = schema(member(json, out.keys != nullptr ? "values" : "items"), schemas);
    if (out.type == Type::kStruct) {
      if (!member(json, "fields").is(Kind::kArray)) throw DataError("a struct's schema has no \"fields\"");
      for (const Value& field : member(json, "fields").items()) {
        if (!member(field, "field").is(Kind::kString)) throw DataError("a field of a struct's schema has no name");
        out.members.push_back({member(field, "field").text(), schema(field, schemas)});
      }
    }
    if ((out.name == kDecimalName && out.type != Type::kBytes) || (is_time_schema(out) && out.type > Type::kInt64))
      throw DataError("a logical type has the wrong underlying type");
    if (!member(json, "parameters").fields().empty()) out.parameters = member(json, "parameters");
    if (const Value* const fallback = json.find("default")) out.fallback = value(&out, *fallback);
    return schemas.add(std::move(out));
  }
};

const Schema* cached_schema(std::string_view text, bool use_default, SchemaCache& schemas) {
  if (const auto found = schemas.parsed.find({use_default, text}); found != schemas.parsed.end()) return found->second;
  schemas.charge(text.size() * 8);
  text = schemas.arena().copy(text);
  const Value json = parsed_json(text, schemas.arena());
  return schemas.parsed[{use_default, text}] = is_null(json) ? nullptr : JsonReader{use_default, schemas.arena()}.schema(json, schemas);
}

// Returns the schema and the unconverted payload.
Datum open_envelope(std::string_view text, bool use_default, Arena& arena, SchemaCache& schemas) {
  // In the layout that Connect writes, a known schema is recognized by its text.
  constexpr std::string_view kStart = R"({"schema":)";
  constexpr std::string_view kMiddle = R"(,"payload":)";
  if (const std::size_t middle = text.find(kMiddle); text.starts_with(kStart) && text.ends_with('}') && middle != std::string_view::npos) {
    const auto known = schemas.parsed.find({use_default, text.substr(kStart.size(), middle - kStart.size())});
    if (known != schemas.parsed.end()) {
      const std::string_view rest = text.substr(middle + kMiddle.size());
      if (const auto payload = transform::parse_json(rest.substr(0, rest.size() - 1), arena)) return {known->second, *payload};
    }
  }
  const Value envelope = parsed_json(text, arena);
  if (envelope.fields().size() != 2 || envelope.find("schema") == nullptr || envelope.find("payload") == nullptr)
    throw DataError(R"(JsonConverter expects the fields "schema" and "payload" and no others; for plain JSON, set schemas.enable = false)");
  return {cached_schema(format::to_json(member(envelope, "schema")), use_default, schemas), member(envelope, "payload")};
}

Value schema_json(const Schema& schema, const Converter& converter, Arena& arena) {
  Value out = Value::object();
  out.append(arena, "type", Value::string(type_name(schema.type)));
  if (schema.keys != nullptr) out.append(arena, "keys", schema_json(*schema.keys, converter, arena));
  if (schema.items != nullptr) out.append(arena, schema.keys != nullptr ? "values" : "items", schema_json(*schema.items, converter, arena));
  Value fields = Value::array();
  for (const auto& [name, inner] : schema.members) {
    fields.push(arena, schema_json(*inner, converter, arena));
    fields.items().back().append(arena, "field", Value::string(name));
  }
  if (schema.type == Type::kStruct) out.append(arena, "fields", fields);
  out.append(arena, "optional", Value::boolean(schema.optional));
  if (schema.name) out.append(arena, "name", Value::string(*schema.name));
  if (schema.version) out.append(arena, "version", Value::integer(arena, *schema.version));
  if (schema.doc) out.append(arena, "doc", Value::string(*schema.doc));
  if (!is_null(schema.parameters)) out.append(arena, "parameters", schema.parameters);
  if (!is_null(schema.fallback)) out.append(arena, "default", converter.to_json(&schema, schema.fallback, arena));
  return out;
}

Value logical_json(const Schema& schema, const Value& value, bool numeric_decimals, Arena& arena) {
  if (class_of(value) != (schema.name == kDecimalName ? Type::kDecimal : Type::kInstant))
    throw DataError(
        fmt::format("the schema is named {}, but the value is of type {}", schema.name.value_or(""), type_name(class_of(value))));
  if (schema.name == kDateName) return Value::integer(arena, value.to_int64().value_or(0) / kDayMs);
  if (schema.name != kDecimalName) return value;
  if (numeric_decimals) return Value::number(arena.copy(java_text(value)));
  const std::int64_t scale = decimal_scale(schema);
  const format::Unscaled unscaled = format::encode_unscaled(value.text(), scale);
  if (unscaled.precision > format::kDecimalDigitsMax || format::scale_of_literal(value.text()) != std::max<std::int64_t>(scale, 0))
    throw DataError(fmt::format("a decimal does not have its schema's scale of {}; set decimal.format = \"NUMERIC\"", scale));
  return Value::bytes(arena.copy(unscaled.bytes));
}

// Jackson writes the hexadecimal digits of an escape in upper case, and a character above U+FFFF as two escapes.
void append_as_jackson(const Value& json, std::string& out) {
  const std::string text = format::to_json(json);
  const auto is_special = [](unsigned char c) { return c == '\\' || c >= 0xF0; };
  for (std::string_view rest = text; !rest.empty();) {
    auto length = static_cast<std::size_t>(std::ranges::find_if(rest, is_special) - rest.begin());
    if (length > 0) {
      out += rest.substr(0, length);
    } else if (rest.starts_with("\\u")) {
      length = 6;
      for (const char c : rest.substr(0, length)) out += c >= 'a' && c <= 'f' ? static_cast<char>(c - 'a' + 'A') : c;
      if (rest.starts_with("\\u0008") || rest.starts_with("\\u000c")) out.replace(out.size() - 5, 5, rest[5] == '8' ? "b" : "f");
    } else if (rest.front() == '\\') {
      length = 2;
      out += rest.substr(0, length);
    } else {
      length = 4;
      std::uint32_t code = static_cast<unsigned char>(rest.front()) & 7U;
      for (const char next : rest.substr(1, 3)) code = code << 6U | (static_cast<unsigned char>(next) & 0x3FU);
      out += fmt::format("\\u{:04X}\\u{:04X}", 0xD7C0 + (code >> 10U), 0xDC00 + (code & 0x3FFU));
    }
    rest.remove_prefix(std::min(length, rest.size()));
  }
}

}  // namespace

std::optional<Converter::Class> Converter::class_named(std::string_view type) {
  if (type == "JsonConverter" || type == "org.apache.kafka.connect.json.JsonConverter") return Class::kJson;
  if (type == "StringConverter" || type == "org.apache.kafka.connect.storage.StringConverter") return Class::kString;
  if (type == "ByteArrayConverter" || type == "org.apache.kafka.connect.converters.ByteArrayConverter") return Class::kByteArray;
  if (type == "AvroConverter" || type == "io.confluent.connect.avro.AvroConverter") return Class::kAvro;
  if (type == "BinaryDataConverter") return Class::kByteArray;
  if (type == "BsonConverter") return Class::kBson;
  if (type == "JsonSimpleConverter") return Class::kJsonSimple;
  if (type == "MsgKeyConverter") return Class::kMsgKey;
  return std::nullopt;
}

Converter Converter::read(Settings& settings) {
  const auto kind = class_named(settings.require("type"));
  if (!kind)
    settings.reject("type", "must be JsonConverter, StringConverter, ByteArrayConverter or AvroConverter when Connect's classes are used");
  Converter out{.kind = *kind, .has_json_delegate = settings.require("type") == "BinaryDataConverter"};
  if (kind == Class::kString) (void)settings.choice("converter.encoding", {"UTF-8", "UTF8"});
  if (kind == Class::kString || kind == Class::kByteArray) out.is_optional = settings.flag("schema.optional", true);
  if (kind == Class::kMsgKey) out.schema_name = settings.require("schema.name");
  if (kind == Class::kJson || out.has_json_delegate) {
    out.has_schemas = settings.flag("schemas.enable", true);
    out.use_default = settings.use_default();
    out.numeric_decimals = settings.choice("decimal.format", {"BASE64", "NUMERIC"}) == "NUMERIC";
  }
  settings.finish();
  return out;
}

Datum Converter::decode(std::optional<std::string_view> bytes, Arena& arena, SchemaCache& schemas, std::string_view id_header,
                        std::string_view record_key) const {
  static const Schema kOptionalBytes{.type = Type::kBytes, .optional = true};
  static const Schema kOptionalString{.type = Type::kString, .optional = true};
  static const Schema kRequiredBytes{.type = Type::kBytes};
  static const Schema kRequiredString{.type = Type::kString};
  if (avro) return bytes ? avro->decode(*bytes, id_header, arena) : Datum();
  const bool is_required = bytes && !is_optional;
  if (kind == Class::kByteArray)
    return {is_required ? &kRequiredBytes : &kOptionalBytes, bytes ? tagged(Type::kBytes, Value::bytes(*bytes)) : Value()};
  if (bytes && !is_utf8(*bytes)) throw DataError("the text is not UTF-8; use ByteArrayConverter");
  if (kind == Class::kMsgKey) return bytes ? message_key(*bytes, schema_name, arena, schemas) : Datum();
  if (kind == Class::kJsonSimple) {
    if (!is_utf8(record_key)) throw DataError("JsonSimpleConverter names its schema after the key, which is not UTF-8");
    return bytes ? simple_json(*bytes, record_key, arena, schemas) : Datum();
  }
  if (kind == Class::kString) return {is_required ? &kRequiredString : &kOptionalString, bytes ? string_value(*bytes) : Value()};
  if (!bytes || (bytes->empty() && !has_schemas)) return {};
  const Datum json = has_schemas ? open_envelope(*bytes, use_default, arena, schemas) : Datum{nullptr, parsed_json(*bytes, arena)};
  return {json.schema, JsonReader{use_default, arena}.value(json.schema, json.value)};
}

Value Converter::to_json(const Schema* schema, const Value& value, Arena& arena) const {
  if (arena.over_limit()) throw DataError("the encoded record needs too much memory");
  if (is_null(value)) {
    if (schema != nullptr && use_default && !is_null(schema->fallback)) return to_json(schema, schema->fallback, arena);
    if (schema != nullptr && !schema->optional) throw DataError(fmt::format("a required {} is null", type_name(schema->type)));
    return {};
  }
  if (schema != nullptr && (schema->name == kDecimalName || is_time_schema(*schema)))
    return logical_json(*schema, value, numeric_decimals, arena);
  const Type type = class_of(value);
  if (type >= Type::kDecimal) throw DataError(fmt::format("JsonConverter cannot write a {} without its schema", type_name(type)));
  if (value.is(Kind::kNumber) && !transform::is_json_number(value.text())) return Value::string(value.text());
  if (!value.is_container()) return value;
  const Schema* const items = schema != nullptr ? schema->items : nullptr;
  const Schema* const keys = schema != nullptr ? schema->keys : nullptr;
  Value out = value.is(Kind::kObject) ? Value::object() : Value::array();
  for (const Field& field : value.fields()) {
    const Schema* const inner = type == Type::kStruct && schema != nullptr ? schema->members[out.fields().size()].schema : items;
    out.append(arena, field.name, to_json(inner, field.value, arena));
  }
  for (const Value& item : value.items()) {
    Value entry = type == Type::kMap ? Value::array() : to_json(items, item, arena);
    for (std::size_t i = 0; type == Type::kMap && i < 2; ++i) entry.push(arena, to_json(i == 0 ? keys : items, item.items()[i], arena));
    out.push(arena, entry);
  }
  return out;
}

std::optional<std::string_view> Converter::encode(const Datum& datum, Arena& arena, SchemaCache& schemas, std::string_view topic) const {
  const auto& [schema, value] = datum;
  if (avro) return avro->encode(datum, topic, arena, schemas);
  if (kind == Class::kBson && !is_null(value)) return bson_document(datum, arena);
  const bool is_bytes = (schema == nullptr || schema->type == Type::kBytes) && (is_null(value) || value.is(Kind::kBytes));
  const bool writes_json = kind == Class::kJson || (has_json_delegate && !is_bytes);
  if (kind == Class::kByteArray && !is_bytes && !writes_json)
    throw DataError("ByteArrayConverter writes only bytes; use JsonConverter or StringConverter");
  if (is_null(value) && (!writes_json || schema == nullptr)) return std::nullopt;
  if (!writes_json) return kind == Class::kString ? arena.copy(java_text(value)) : value.text();
  std::string out;
  if (has_schemas) {
    std::string& start = schemas.written[{this, schema}];
    if (start.empty()) {
      std::string text = R"({"schema":)";
      append_as_jackson(schema != nullptr ? schema_json(*schema, *this, arena) : Value(), text);
      start = text + R"(,"payload":)";
      schemas.charge(start.size());
    }
    out = start;
  }
  append_as_jackson(to_json(schema, value, arena), out);
  return arena.copy(has_schemas ? out += '}' : out);
}

}  // namespace sluice::smt
