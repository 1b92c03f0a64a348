// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/connect_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>

#include <sluice/change/headers.hpp>
#include <sluice/change/table.hpp>

#include "codec/binary/connect_types.hpp"
#include "codec/value/json.hpp"
#include "runtime/changes/records.hpp"
#include "runtime/modules/formats/debezium_columns.hpp"
#include "runtime/transform/connect_codec.hpp"
#include "sdk/src/unavailable_value.hpp"

namespace sluice::format {
namespace {

struct ConnectKindName {
  std::string_view name;
  TypeKind kind;
};
// JsonConverter writes "float" and "double". Other producers use the names of Connect's API.
constexpr auto kConnectKinds = std::to_array<ConnectKindName>({
    {"string", TypeKind::kString},
    {"int32", TypeKind::kInt64},
    {"int64", TypeKind::kInt64},
    {"struct", TypeKind::kStruct},
    {"int8", TypeKind::kInt64},
    {"int16", TypeKind::kInt64},
    {"float", TypeKind::kDouble},
    {"double", TypeKind::kDouble},
    {"float32", TypeKind::kDouble},
    {"float64", TypeKind::kDouble},
    {"boolean", TypeKind::kBool},
    {"bytes", TypeKind::kBinary},
    {"array", TypeKind::kList},
    {"map", TypeKind::kMap},
});

// A schema is read once per document, so that the time for an array does not depend on the size of its items' schema.
class ConnectSchema {
 public:
  ConnectSchema(const Value& json, DebeziumSource source)
      : type_name_(member(json, "type").text()), name_(member(json, "name").text()), source_(source) {
    const auto* const found = std::ranges::find(kConnectKinds, type_name_, &ConnectKindName::name);
    if (found == kConnectKinds.end()) throw FormatError(fmt::format("the schema has the unknown type \"{:.40}\"", type_name_));
    kind_ = found->kind;
    logical_ = ConnectType::named(name_, member(json, "parameters"));
    if (!logical_ && kind_ == TypeKind::kBinary) logical_.meaning = ConnectType::Meaning::kBytes;
    if (kind_ == TypeKind::kList) {
      ConnectType& item = children_.emplace_back(member(json, "items"), source).logical_;
      if (item.meaning == ConnectType::Meaning::kJson) item = {};
    }
    if (kind_ == TypeKind::kMap) {
      children_.emplace_back(member(json, "keys"), source);
      children_.emplace_back(member(json, "values"), source);
    }
    if (kind_ != TypeKind::kStruct) return;
    for (const Value& field : member(json, "fields").items()) {
      fields_.emplace(member(field, "field").text(), children_.size());
      children_.emplace_back(field, source);
    }
  }

  // Null stays null, even if the schema has a default.
  void convert(Value& value, Arena& arena) const {
    if (value.is(Kind::kNull)) return;
    if (!accepts(value)) throw FormatError(fmt::format("the schema's type is {}, but the value is {}", type_name_, describe(value.kind())));
    if (logical_) {
      value = decode_connect_type(logical_, value, arena);
      check_limits(0, arena);
    } else if (kind_ == TypeKind::kStruct) {
      convert_fields(value, arena);
    } else if (kind_ == TypeKind::kMap) {
      convert_entries(value, arena);
    } else if (kind_ == TypeKind::kList) {
      if (value.items().size() > 1 && detail::is_unavailable_array(value.items())) return;  // the bytes of a TOAST placeholder
      for (Value& item : value.items()) children_.front().convert(item, arena);
    }
    if (!logical_ && !name_.empty()) value = decode_debezium_value(name_, value, source_, arena);
  }

 private:
  [[nodiscard]] bool accepts(const Value& value) const {
    switch (kind_) {
      case TypeKind::kInt64:
        return value.to_int64().has_value();
      case TypeKind::kDouble:
        return value.is(Kind::kNumber) || value.text() == "NaN" || value.text() == "Infinity" || value.text() == "-Infinity";
      case TypeKind::kBool:
        return value.is(Kind::kBool);
      case TypeKind::kString:
        return value.is(Kind::kString);
      case TypeKind::kBinary:  // decimal.format = NUMERIC writes a number
        return value.is(Kind::kString) || (value.is(Kind::kNumber) && logical_.meaning == ConnectType::Meaning::kDecimal);
      case TypeKind::kList:
        return value.is(Kind::kArray);
      case TypeKind::kMap:
        return value.is_container();
      default:
        break;
    }
    return value.is(Kind::kObject);
  }

  // A field that the schema lacks is kept as it is.
  void convert_fields(const Value& value, Arena& arena) const {
    for (transform::Field& field : value.fields()) {
      const auto found = fields_.find(field.name);
      try {
        if (found != fields_.end()) children_[found->second].convert(field.value, arena);
      } catch (const FormatError& e) {
        throw FormatError(fmt::format("field '{:.100}': {}", field.name, e.what()));
      }
    }
  }

  // A map is an object if its keys are strings, and otherwise an array of [key, value] pairs.
  void convert_entries(const Value& value, Arena& arena) const {
    for (transform::Field& entry : value.fields()) children_.back().convert(entry.value, arena);
    for (const Value& pair : value.items()) {
      if (pair.items().size() != 2) throw FormatError("an entry of a map is not a [key, value] pair");
      children_.front().convert(pair.items().front(), arena);
      children_.back().convert(pair.items().back(), arena);
    }
  }

  std::string_view type_name_;
  std::string_view name_;
  DebeziumSource source_;
  TypeKind kind_ = TypeKind::kString;
  ConnectType logical_;
  std::vector<ConnectSchema> children_;
  std::map<std::string_view, std::size_t> fields_;  // positions in children_
};

bool is_connect_document(const Value& value) {
  return value.find("schema") != nullptr && value.find("payload") != nullptr && value.fields().size() == 2;
}

Value convert_connect_document(const Value& document, Arena& arena) {
  if (!is_connect_document(document))
    throw FormatError(R"(the payload is not an object with only "schema" and "payload"; with schemas.enable=false, use the format "json")");
  const Value schema = member(document, "schema");
  Value payload = member(document, "payload");
  if (!schema.is(Kind::kNull)) ConnectSchema(schema, debezium_source(schema)).convert(payload, arena);
  return payload;
}

template <typename Decode>
Result<Value> connect_result(const Decode& decode) {
  try {
    return decode();
  } catch (const FormatError& e) {
    return fail(Errc::kDecode, fmt::format("cannot decode Kafka Connect JSON: {}", e.what()));
  }
}

// Null unless `key` is an object or its JSON text.
Value parsed_key(const Value& key, Arena& arena) {
  const Value parsed = key.is(Kind::kString) ? transform::parse_json(key.text(), arena).value_or(Value()) : key;
  return parsed.is(Kind::kObject) ? parsed : Value();
}

class ConnectJsonCodec final : public transform::ConnectCodec {
 public:
  Result<std::optional<Value>> decode(const RecordView& record, Arena& arena) override {
    SLUICE_TRY(const Value document, connect_result([&] { return from_json(as_text(*record.payload), arena); }));
    SLUICE_TRY(const Value payload, convert(document, arena));
    return payload;
  }
  Result<transform::FormatLabel> encode(const Value& /*value*/, std::string& /*out*/) override {
    return fail(Errc::kDecode, "connect_json is only an input format");
  }
  [[nodiscard]] bool null_is_tombstone() const override { return true; }

  Result<Value> convert(const Value& document, Arena& arena) override {
    schema_ = member(document, "schema");
    return connect_result([&] { return convert_connect_document(document, arena); });
  }

  Result<void> convert_key(transform::Event& event, Arena& arena) override {
    const Value document = parsed_key(transform::string_or_bytes(as_text(event.source->key.value_or(Bytes()))), arena);
    if (!is_connect_document(document)) return {};
    SLUICE_TRY(const Value key, connect_result([&] { return convert_connect_document(document, arena); }));
    event.metadata(arena).set(arena, "key", key);
    return {};
  }

  void describe_change(transform::Event& event, Arena& arena) override {
    const std::string_view op = member(event.value, "op").text();
    if (op.empty() || op == "t") return;
    const Value row_schema = connect_field(schema_, "after");
    if (row_schema.is(Kind::kNull)) return;
    Value& metadata = event.metadata(arena);
    Value* const headers = metadata.find("headers");
    if (headers == nullptr || !headers->is(Kind::kObject)) return;
    if (const Value key = member(metadata, "key"); key.is(Kind::kString)) metadata.set(arena, "key", like_row(key, row_schema, arena));
    for (transform::Field& header : headers->fields()) {
      if (changes::is_other_key_header(header.name)) header.value = like_row(header.value, row_schema, arena);
    }
    const std::string columns = describe_debezium_columns(row_schema, member(metadata, "key"), debezium_source(schema_));
    headers->set(arena, cdc::kConnectColumnsHeader, Value::string(arena.copy(columns)));
  }

 private:
  // Keys and headers have converters of their own, which may omit the schema or write no JSON. Such other text is kept.
  [[nodiscard]] Value like_row(const Value& text, const Value& row_schema, Arena& arena) const {
    Value key = parsed_key(text, arena);
    if (is_connect_document(key)) key = member(key, "payload");
    if (!key.is(Kind::kObject)) return text;
    const auto converted = connect_result([&] {
      ConnectSchema(row_schema, debezium_source(schema_)).convert(key, arena);
      return key;
    });
    return converted.value_or(text);
  }

  Value schema_;  // of the last document; it points into the caller's arena
};

}  // namespace

Value decode_connect_json(std::string_view document, Arena& arena) {
  return convert_connect_document(from_json(document, arena), arena);
}

std::unique_ptr<transform::Codec> make_connect_json_codec(transform::Options& options, transform::Direction direction) {
  if (direction == transform::Direction::kEncode) options.reject("type", R"(connect_json is only an input format; write "json" instead)");
  return std::make_unique<ConnectJsonCodec>();
}

}  // namespace sluice::format
