// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/format/connect_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>

#include "runtime/transform/format/connect_types.hpp"

namespace sluice::format {
namespace {

enum class ConnectKind : std::uint8_t { kInteger, kFloat, kBoolean, kString, kBytes, kArray, kMap, kStruct };

struct ConnectKindName {
  std::string_view name;
  ConnectKind kind;
};
// JsonConverter writes "float" and "double". Other producers use the names of Connect's API.
constexpr auto kConnectKinds = std::to_array<ConnectKindName>({
    {"string", ConnectKind::kString},
    {"int32", ConnectKind::kInteger},
    {"int64", ConnectKind::kInteger},
    {"struct", ConnectKind::kStruct},
    {"int8", ConnectKind::kInteger},
    {"int16", ConnectKind::kInteger},
    {"float", ConnectKind::kFloat},
    {"double", ConnectKind::kFloat},
    {"float32", ConnectKind::kFloat},
    {"float64", ConnectKind::kFloat},
    {"boolean", ConnectKind::kBoolean},
    {"bytes", ConnectKind::kBytes},
    {"array", ConnectKind::kArray},
    {"map", ConnectKind::kMap},
});

// A schema is read once per document, so that the time for an array does not depend on the size of its items' schema.
class ConnectSchema {
 public:
  explicit ConnectSchema(const Value& json) : type_name_(member(json, "type").text()) {
    const auto* const found = std::ranges::find(kConnectKinds, type_name_, &ConnectKindName::name);
    if (found == kConnectKinds.end()) throw FormatError(fmt::format("the schema has the unknown type \"{:.40}\"", type_name_));
    kind_ = found->kind;
    logical_ = ConnectType::named(member(json, "name").text(), member(json, "parameters"));
    if (!logical_ && kind_ == ConnectKind::kBytes) logical_.meaning = ConnectType::Meaning::kBytes;
    if (kind_ == ConnectKind::kArray) {
      ConnectType& item = children_.emplace_back(member(json, "items")).logical_;
      if (item.meaning == ConnectType::Meaning::kJson) item = {};
    }
    if (kind_ == ConnectKind::kMap) {
      children_.emplace_back(member(json, "keys"));
      children_.emplace_back(member(json, "values"));
    }
    if (kind_ != ConnectKind::kStruct) return;
    for (const Value& field : member(json, "fields").items()) {
      fields_.emplace(member(field, "field").text(), children_.size());
      children_.emplace_back(field);
    }
  }

  // Null stays null, even if the schema has a default.
  void convert(Value& value, Arena& arena) const {
    if (value.is(Kind::kNull)) return;
    if (!accepts(value)) throw FormatError(fmt::format("the schema's type is {}, but the value is {}", type_name_, describe(value.kind())));
    if (logical_) {
      value = decode_connect_type(logical_, value, arena);
      check_limits(0, arena);
    } else if (kind_ == ConnectKind::kStruct) {
      convert_fields(value, arena);
    } else if (kind_ == ConnectKind::kMap) {
      convert_entries(value, arena);
    } else if (kind_ == ConnectKind::kArray) {
      for (Value& item : value.items()) children_.front().convert(item, arena);
    }
  }

 private:
  [[nodiscard]] bool accepts(const Value& value) const {
    switch (kind_) {
      case ConnectKind::kInteger:
        return value.to_int64().has_value();
      case ConnectKind::kFloat:
        return value.is(Kind::kNumber) || value.text() == "NaN" || value.text() == "Infinity" || value.text() == "-Infinity";
      case ConnectKind::kBoolean:
        return value.is(Kind::kBool);
      case ConnectKind::kString:
        return value.is(Kind::kString);
      case ConnectKind::kBytes:  // decimal.format = NUMERIC writes a number
        return value.is(Kind::kString) || (value.is(Kind::kNumber) && logical_.meaning == ConnectType::Meaning::kDecimal);
      case ConnectKind::kArray:
        return value.is(Kind::kArray);
      case ConnectKind::kMap:
        return value.is_container();
      case ConnectKind::kStruct:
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
  ConnectKind kind_ = ConnectKind::kString;
  ConnectType logical_;
  std::vector<ConnectSchema> children_;
  std::map<std::string_view, std::size_t> fields_;  // positions in children_
};

class ConnectJsonCodec final : public transform::Codec {
 public:
  Result<std::optional<Value>> decode(const RecordView& record, Arena& arena) override {
    try {
      return decode_connect_json(as_text(*record.payload), arena);
    } catch (const FormatError& e) {
      return fail(Errc::kDecode, fmt::format("cannot decode Kafka Connect JSON: {}", e.what()));
    }
  }
  Result<transform::FormatLabel> encode(const Value& /*value*/, std::string& /*out*/) override {
    return fail(Errc::kDecode, "connect_json is only an input format");
  }
  [[nodiscard]] bool null_is_tombstone() const override { return true; }
};

}  // namespace

Value decode_connect_json(std::string_view document, Arena& arena) {
  const Value envelope = from_json(document, arena);
  const Value* const schema = envelope.find("schema");
  Value* const payload = envelope.find("payload");
  if (schema == nullptr || payload == nullptr || envelope.fields().size() != 2)
    throw FormatError(R"(the payload is not an object with only "schema" and "payload"; with schemas.enable=false, use the format "json")");
  if (!schema->is(Kind::kNull)) ConnectSchema(*schema).convert(*payload, arena);
  return *payload;
}

std::unique_ptr<transform::Codec> make_connect_json_codec(transform::Options& options, transform::Direction direction) {
  if (direction == transform::Direction::kEncode) options.reject("type", R"(connect_json is only an input format; write "json" instead)");
  return std::make_unique<ConnectJsonCodec>();
}

}  // namespace sluice::format
