// SPDX-License-Identifier: Apache-2.0
// Attributes are in the order of Java's Schema.toString(), so that a registry sees the schema that AvroConverter has registered.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "codec/value/json.hpp"
#include "core/base/parse_number.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/connect/smt/avro/mapping.hpp"

namespace sluice::smt {
namespace {

using format::member;

constexpr std::size_t kDerivedAvroTypesMax = 200'000;

std::string anything_schema_text() {
  std::string fields;
  const auto add = [&](std::string_view name, std::string_view type) {
    fields += fmt::format(R"({}{{"name":"{}","type":["null",{}],"default":null}})", fields.empty() ? "" : ",", name, type);
  };
  for (const std::string_view name : {"boolean", "bytes", "double", "float", "int", "long", "string"})
    add(name, fmt::format("\"{}\"", name));
  add("array", R"({"type":"array","items":"Anything"})");
  add("map", R"({"type":"array","items":{"type":"record","name":"MapEntry","fields":)"
             R"([{"name":"key","type":"Anything"},{"name":"value","type":"Anything"}]}})");
  return fmt::format(R"({{"type":"record","name":"Anything","namespace":"io.confluent.connect.avro","fields":[{}]}})", fields);
}

bool is_avro_name_character(unsigned char c) {
  return std::isalnum(c) != 0 || c == '_';
}

// Compares all but whether the two are optional themselves.
bool has_same_definition(const Schema& a, const Schema& b) {
  const auto same = [](const Schema* x, const Schema* y) {
    return x == y || (x != nullptr && y != nullptr && x->optional == y->optional && has_same_definition(*x, *y));
  };
  return a.type == b.type && a.name == b.name && same(a.keys, b.keys) && same(a.items, b.items) &&
         member(a.parameters, "scale").text() == member(b.parameters, "scale").text() &&
         std::ranges::equal(a.members, b.members,
                            [&](const Member& x, const Member& y) { return x.name == y.name && same(x.schema, y.schema); });
}

class AvroSchemaWriter {
 public:
  explicit AvroSchemaWriter(const AvroMapping& mapping) : mapping_(mapping) {}

  // `space` is the enclosing namespace.
  Value type_of(const Schema& schema, std::string_view space) {
    if (++types_ > kDerivedAvroTypesMax) throw DataError("the schema has too many fields for Avro");
    const bool is_union = schema.name == kAvroUnionName && schema.type == Type::kStruct;
    if (!is_union && !schema.optional) return required_type(schema, space);
    // A default must be of the first branch.
    const bool is_null_last = schema.type != Type::kStruct && !is_null(schema.fallback);
    Value branches = Value::array();
    if (schema.optional && !is_null_last) branches.push(arena_, Value::string("null"));
    if (!is_union) branches.push(arena_, required_type(schema, space));
    for (std::size_t i = 0; is_union && i < schema.members.size(); ++i)
      branches.push(arena_, required_type(*schema.members[i].schema, space));
    if (is_null_last) branches.push(arena_, Value::string("null"));
    return branches;
  }

 private:
  Value text(std::string_view value) { return Value::string(arena_.copy(value)); }

  [[nodiscard]] bool is_avro_map(const Schema& schema) const {
    return schema.keys->type == Type::kString && (!schema.keys->optional || mapping_.allows_optional_map_keys);
  }

  Value required_type(const Schema& schema, std::string_view space) {
    constexpr std::array<std::string_view, 12> kNames{"int",     "int",    "int",   "long",  "float", "double",
                                                      "boolean", "string", "bytes", "array", "map",   "record"};
    Value out = Value::object();
    out.append(arena_, "type", Value::string(kNames.at(static_cast<std::size_t>(schema.type))));
    const Value enum_name = member(schema.parameters, kAvroEnumParameter);
    if (schema.type == Type::kStruct) {
      if (!define(out, record_name(schema), schema, space)) return out;
      copy_parameter(out, "doc", schema, kAvroRecordDocParameter);
      Value fields = Value::array();
      for (const auto& [name, inner] : schema.members) {
        const Value doc = member(schema.parameters, fmt::format("{}{}", kAvroFieldDocParameter, name));
        fields.push(arena_, field(mapping_.avro_name(name), *inner, doc, space));
      }
      out.append(arena_, "fields", fields);
    } else if (schema.type == Type::kMap && !is_avro_map(schema)) {
      out.set(arena_, "type", Value::string("array"));
      out.append(arena_, "items", map_entry(schema, space));
    } else if (schema.items != nullptr) {
      out.append(arena_, schema.type == Type::kMap ? "values" : "items", type_of(*schema.items, space));
    } else if (schema.type == Type::kString && mapping_.is_enhanced && !is_null(enum_name)) {
      if (!define(out, std::string(enum_name.text()), schema, space)) return out;
      add_symbols(out, schema);
    } else if (schema.type == Type::kBytes && schema.name && schema.parameters.find(kAvroFixedSizeParameter) != nullptr) {
      if (!define(out, full_name(*schema.name), schema, space)) return out;
      out.set(arena_, "type", Value::string("fixed"));
      out.append(arena_, "size", number_parameter(schema, kAvroFixedSizeParameter));
    }
    annotate(out, schema);
    return out.fields().size() == 1 ? out.fields().front().value : out;
  }

  [[nodiscard]] std::string full_name(std::string_view name) const {
    std::string out;
    for (std::size_t dot = name.find('.'); dot != std::string_view::npos; dot = name.find('.')) {
      out += mapping_.avro_name(name.substr(0, dot)) + '.';
      name.remove_prefix(dot + 1);
    }
    return out + mapping_.avro_name(name);
  }

  std::string record_name(const Schema& schema) {
    if (schema.name) return full_name(*schema.name);
    auto found = std::ranges::find_if(unnamed_, [&](const Schema* other) { return has_same_definition(*other, schema); });
    if (found == unnamed_.end()) found = unnamed_.insert(found, &schema);
    return found == unnamed_.begin() ? std::string(kAvroDefaultName) : fmt::format("{}{}", kAvroDefaultName, found - unnamed_.begin() + 1);
  }

  // Java accepts letters outside ASCII.
  static void check_name(std::string_view name) {
    if (name.empty() || std::isdigit(static_cast<unsigned char>(name.front())) != 0 ||
        !std::ranges::all_of(name, [](unsigned char c) { return is_avro_name_character(c) || c >= 0x80; }))
      throw DataError(fmt::format("\"{}\" is not a valid Avro name; set scrub.invalid.names = true", clean_text(name, 80)));
  }

  // Adds the name to `out`, and makes `space` its namespace. If the type exists already, replaces `out` by a reference and returns false.
  bool define(Value& out, const std::string& name, const Schema& schema, std::string_view& space) {
    const auto [entry, is_new] = defined_.try_emplace(name, &schema);
    const std::string_view full = entry->first;
    const std::size_t dot = full.rfind('.');
    const std::string_view own_space = dot == std::string_view::npos ? "" : full.substr(0, dot);
    const std::string_view last = full.substr(dot + 1);
    if (!is_new) {
      if (!has_same_definition(*entry->second, schema))
        throw DataError(fmt::format("two different types have the Avro name \"{}\"", clean_text(full, 200)));
      out = Value::string(own_space == space ? last : full);
      return false;
    }
    check_name(last);
    out.append(arena_, "name", Value::string(last));
    if (own_space != space) out.append(arena_, "namespace", Value::string(own_space));
    space = own_space;
    return true;
  }

  Value field(std::string_view name, const Schema& schema, const Value& doc, std::string_view space) {
    check_name(name);
    Value out = Value::object();
    out.append(arena_, "name", text(name));
    out.append(arena_, "type", type_of(schema, space));
    if (!is_null(doc)) out.append(arena_, "doc", doc);
    // AvroConverter drops a default that Avro rejects.
    const bool is_invalid =
        (schema.type == Type::kStruct && (schema.optional || schema.name == kAvroUnionName)) ||
        (schema.type == Type::kMap && !is_avro_map(schema) && schema.fallback.fields().size() + schema.fallback.items().size() > 0);
    if (is_null(schema.fallback) ? schema.optional : !is_invalid) out.append(arena_, "default", default_json(schema, schema.fallback));
    return out;
  }

  Value map_entry(const Schema& schema, std::string_view space) {
    Value out = Value::object();
    out.append(arena_, "type", Value::string("record"));
    if (!define(out, schema.name ? full_name(*schema.name) : std::string(kAvroMapEntryName), schema, space)) return out;
    Value fields = Value::array();
    fields.push(arena_, field("key", *schema.keys, {}, space));
    fields.push(arena_, field("value", *schema.items, {}, space));
    out.append(arena_, "fields", fields);
    if (schema.name) out.append(arena_, "connect.internal.type", Value::string("MapEntry"));
    return out;
  }

  void add_symbols(Value& out, const Schema& schema) {
    const std::string name(member(out, "name").text());
    const std::string prefix = fmt::format("{}.", kAvroEnumParameter);
    out.set(arena_, "type", Value::string("enum"));
    copy_parameter(out, "doc", schema, std::string(kAvroEnumDocParameter) + name);
    Value symbols = Value::array();
    for (const Field& parameter : schema.parameters.fields()) {
      if (parameter.name.starts_with(prefix)) symbols.push(arena_, Value::string(parameter.name.substr(prefix.size())));
    }
    out.append(arena_, "symbols", symbols);
    copy_parameter(out, "default", schema, std::string(kAvroEnumDefaultParameter) + name);
  }

  void copy_parameter(Value& out, std::string_view attribute, const Schema& schema, std::string_view parameter) {
    if (const Value* const found = schema.parameters.find(parameter)) out.append(arena_, attribute, *found);
  }

  Value number_parameter(const Schema& schema, std::string_view name) {
    const auto number = parse_number<std::int32_t>(member(schema.parameters, name).text());
    if (!number) throw DataError(fmt::format("the schema parameter \"{}\" must be an integer", name));
    return Value::integer(arena_, *number);
  }

  void annotate(Value& out, const Schema& schema) {
    if (schema.name == kDecimalName) {
      const bool has_precision = schema.parameters.find(kAvroPrecisionParameter) != nullptr;
      out.append(arena_, "scale", number_parameter(schema, "scale"));
      out.append(arena_, "precision",
                 has_precision ? number_parameter(schema, kAvroPrecisionParameter) : Value::integer(arena_, kAvroDefaultPrecision));
    }
    if (mapping_.has_metadata) add_metadata(out, schema);
    if (schema.name == kDecimalName) out.append(arena_, "logicalType", Value::string("decimal"));
    if (schema.name == kDateName) out.append(arena_, "logicalType", Value::string("date"));
    if (schema.name == kTimeName) out.append(arena_, "logicalType", Value::string("time-millis"));
    if (schema.name == kTimestampName) out.append(arena_, "logicalType", Value::string("timestamp-millis"));
    for (const Field& parameter : schema.parameters.fields()) {
      if (parameter.name.starts_with("avro")) out.append(arena_, parameter.name, parameter.value);
    }
  }

  void add_metadata(Value& out, const Schema& schema) {
    if (schema.doc) out.append(arena_, "connect.doc", Value::string(*schema.doc));
    if (schema.version) out.append(arena_, "connect.version", Value::integer(arena_, *schema.version));
    Value parameters = Value::object();
    for (const Field& parameter : schema.parameters.fields()) {
      if (parameter.name != kAvroFieldDefaultParameter) parameters.append(arena_, parameter.name, parameter.value);
    }
    if (!parameters.fields().empty()) out.append(arena_, "connect.parameters", parameters);
    if (!is_null(schema.fallback) && schema.parameters.find(kAvroFieldDefaultParameter) == nullptr)
      out.append(arena_, "connect.default", default_json(schema, schema.fallback));
    if (schema.name) out.append(arena_, "connect.name", Value::string(*schema.name));
    if (schema.type <= Type::kInt16) out.append(arena_, "connect.type", Value::string(type_name(schema.type)));
  }

  // Avro's JSON form of bytes has one code point per byte.
  Value latin1_text(std::string_view bytes) {
    std::string out;
    for (const char c : bytes) {
      const auto byte = static_cast<unsigned char>(c);
      if (byte >= 0x80) out += static_cast<char>(0xC0U | byte >> 6U);
      out += static_cast<char>(byte >= 0x80 ? byte & 0xBFU : byte);
    }
    return text(out);
  }

  Value default_json(const Schema& schema, const Value& logical) {
    if (is_null(logical)) return {};
    const Value value = stored_value(schema, logical, arena_);
    if (value.is(Kind::kBytes)) return latin1_text(value.text());
    if (value.is(Kind::kNumber) && !transform::is_json_number(value.text())) return Value::string(value.text());
    if (!value.is_container()) return value;
    const bool is_pairs = schema.type == Type::kMap && !is_avro_map(schema);
    Value out = schema.type == Type::kArray || is_pairs ? Value::array() : Value::object();
    const auto add_pair = [&](const Value& key, const Value& item) {
      out.push(arena_, Value::array());
      out.items().back().push(arena_, default_json(*schema.keys, key));
      out.items().back().push(arena_, default_json(*schema.items, item));
    };
    for (const auto& [name, item] : value.fields()) {
      if (is_pairs) {
        add_pair(string_value(name), item);
      } else if (schema.type == Type::kMap) {
        out.append(arena_, name, default_json(*schema.items, item));
      } else {
        const Schema& inner = schema.require(name);
        out.append(arena_, arena_.copy(mapping_.avro_name(name)), default_json(inner, is_null(item) ? inner.fallback : item));
      }
    }
    for (const Value& item : value.items()) {
      if (is_pairs) add_pair(item.items()[0], item.items()[1]);
      if (!is_pairs) out.push(arena_, default_json(*schema.items, item));
    }
    return out;
  }

  const AvroMapping& mapping_;
  Arena arena_;
  std::map<std::string, const Schema*> defined_;
  std::vector<const Schema*> unnamed_;
  std::size_t types_ = 0;
};

}  // namespace

// Scrubbing is URL encoding, with an underscore for each character that Avro then rejects.
std::string AvroMapping::avro_name(std::string_view name) const {
  if (!scrubs_names || name.empty()) return std::string(name);
  std::string out = std::isdigit(static_cast<unsigned char>(name.front())) != 0 ? "x" : "";
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if (is_avro_name_character(byte)) {
      out += c;
    } else {
      out += std::string_view(" .-*").contains(c) ? "_" : fmt::format("_{:02X}", byte);
    }
  }
  return out;
}

std::string avro_schema_text(const Schema* schema, const AvroMapping& mapping) {
  return schema == nullptr ? anything_schema_text() : format::to_json(AvroSchemaWriter(mapping).type_of(*schema, {}));
}

}  // namespace sluice::smt
