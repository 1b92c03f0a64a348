// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/smt/mongo_document.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <sluice/base64.hpp>
#include <unordered_map>
#include <utility>

#include "codec/value/json.hpp"
#include "core/base/parse_number.hpp"
#include "runtime/base/text.hpp"
#include "runtime/base/time_format.hpp"
#include "runtime/modules/connect/smt/settings.hpp"

namespace sluice::smt {
namespace {

using format::member;

constexpr std::size_t kMongoSchemaNameBytesMax = 4096;
// Until a value has its schema, these tags tell two special structs from a document.
constexpr auto kMongoRegexType = static_cast<Type>(100);
constexpr auto kMongoCodeType = static_cast<Type>(101);

std::string with_tagged_non_finite_numbers(std::string_view text) {
  std::string out;
  for (bool is_quoted = false; !text.empty();) {
    std::size_t length = is_quoted && text.front() == '\\' ? 2 : 1;
    is_quoted = is_quoted != (text.front() == '"');
    for (const std::string_view word : {"NaN", "Infinity", "-Infinity"}) {
      if (!is_quoted && text.starts_with(word)) length = word.size();
    }
    const std::string_view token = text.substr(0, length);
    out += length > 2 ? fmt::format(R"({{"$numberDouble":"{}"}})", token) : std::string(token);
    text.remove_prefix(token.size());
  }
  return out;
}

// Java replaces each UTF-16 unit that Avro forbids.
std::string avro_name(std::string_view name) {
  std::string out = !name.empty() && name.front() >= '0' && name.front() <= '9' ? "_" : "";
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x80) out += std::isalnum(byte) != 0 ? c : '_';
    if (byte >= 0xC0) out += byte >= 0xF0 ? "__" : "_";
  }
  return out;
}

std::string avro_full_name(std::string_view name) {
  std::vector<std::string> parts;
  for (const std::string_view part : split_trimmed(name, '.')) parts.push_back(avro_name(part));
  return fmt::format("{}", fmt::join(parts, "."));
}

// Gives each value of a document its Connect type. A result is absent for a value that Debezium leaves out.
struct MongoValueReader {
  const MongoDocuments& options;
  Arena& arena;

  template <typename T>
  static T require_valid(std::optional<T> parsed, std::string_view tag) {
    if (!parsed) throw DataError(fmt::format("the document has an invalid {}", tag));
    return *std::move(parsed);
  }

  [[nodiscard]] Value number(const Value& json) const {
    if (json.text().find_first_of(".eE") != std::string_view::npos)
      return real_value(Type::kDouble, read_real(Type::kDouble, json.text()), arena);
    const std::int64_t whole = require_valid(json.to_int64(), "integer");
    return integer_value(std::in_range<std::int32_t>(whole) ? Type::kInt32 : Type::kInt64, whole, arena);
  }

  [[nodiscard]] Value date(const Value& json) const {
    std::optional<std::int64_t> ms = parse_number<std::int64_t>((json.is(Kind::kObject) ? member(json, "$numberLong") : json).text());
    if (json.is(Kind::kString)) {
      const auto time = parse_rfc3339(json.text());
      ms = time ? std::optional<std::int64_t>(time->value() / 1000) : std::nullopt;
    }
    return integer_value(Type::kInstant, require_valid(ms, "$date"), arena);
  }

  [[nodiscard]] Value pair(Type type, const Field& first, const Field& second) const {
    Value out = tagged(type, Value::object());
    for (const Field& field : {first, second}) out.append(arena, field.name, field.value);
    return out;
  }

  [[nodiscard]] Value regex(const Value& pattern, const Value& flags) const {
    return pair(kMongoRegexType, {"regex", string_value(pattern.text())}, {"options", string_value(flags.text())});
  }

  // An object is a value of one of BSON's types if its first name says so.
  [[nodiscard]] std::optional<Value> object(const Value& json) const {
    if (json.fields().empty() || !json.fields().front().name.starts_with('$')) return document(json);
    const auto& [tag, content] = json.fields().front();
    if (tag == "$undefined" || tag == "$minKey" || tag == "$maxKey" || tag == "$symbol" || tag == "$dbPointer") return std::nullopt;
    if (tag == "$date") return date(content);
    if (tag == "$numberDouble") return real_value(Type::kDouble, read_real(Type::kDouble, content.text()), arena);
    if (tag == "$numberLong") return integer_value(Type::kInt64, require_valid(parse_number<std::int64_t>(content.text()), tag), arena);
    if (tag == "$numberInt") return integer_value(Type::kInt32, require_valid(parse_number<std::int32_t>(content.text()), tag), arena);
    if (tag == "$timestamp") {
      // Java reads the seconds as a signed number.
      const auto seconds = static_cast<std::int32_t>(require_valid(member(content, "t").to_int64(), tag));
      return integer_value(Type::kInstant, std::int64_t{seconds} * 1000, arena);
    }
    if (tag == "$binary") {
      const auto bytes = base64_decode((content.is(Kind::kObject) ? member(content, "base64") : content).text());
      return tagged(Type::kBytes, Value::bytes(arena.copy(require_valid(bytes, tag))));
    }
    if (tag == "$regularExpression") return regex(member(content, "pattern"), member(content, "options"));
    if (tag == "$regex" && content.is(Kind::kString) && json.find("$options") != nullptr) return regex(content, member(json, "$options"));
    if (const Value* const scope = json.find("$scope"); tag == "$code" && scope != nullptr)
      return pair(kMongoCodeType, {"code", string_value(content.text())}, {"scope", document(*scope)});
    return tag == "$oid" || tag == "$numberDecimal" || tag == "$code" ? string_value(content.text()) : document(json);
  }

  [[nodiscard]] Value document(const Value& json) const {
    Value out = tagged(Type::kStruct, Value::object());
    for (const auto& [name, inner] : json.fields()) {
      if (options.has_avro_names && inner.is(Kind::kArray) && inner.items().empty()) continue;
      if (const auto typed = value(inner)) out.append(arena, options.has_avro_names ? arena.copy(avro_name(name)) : name, *typed);
    }
    if (const auto repeated = options.has_avro_names ? out.merge_duplicates() : std::nullopt)
      throw DataError(fmt::format("two fields of the document get the Avro name '{}'", clean_text(*repeated, 80)));
    return out;
  }

  [[nodiscard]] Value array(const Value& json) const {
    if (options.arrays_as_structs) {
      Value numbered = Value::object();
      for (const Value& item : json.items()) numbered.append(arena, arena.copy(fmt::format("_{}", numbered.fields().size())), item);
      order_as_hash_map(numbered);
      return document(numbered);
    }
    Value out = tagged(Type::kArray, Value::array());
    for (const Value& item : json.items()) out.push(arena, value(item).value_or(Value()));
    return out;
  }

  [[nodiscard]] std::optional<Value> value(const Value& json) const {
    if (arena.over_limit()) throw DataError("the document needs too much memory");
    if (json.is_container()) return json.is(Kind::kArray) ? array(json) : object(json);
    if (json.is(Kind::kNumber)) return number(json);
    return is_null(json) ? json : tagged(json.is(Kind::kBool) ? Type::kBoolean : Type::kString, json);
  }
};

// The type that all values at one place of a document have. It is a string if all of them are null.
class MongoShape {
 public:
  explicit MongoShape(std::string_view field = {}) : field_(field) {}

  void add(const Value& value) {
    if (is_null(value)) return;
    if (type_ && type_ != class_of(value)) {
      throw DataError(
          fmt::format("the elements of an array have different types in '{}'; set array.encoding = \"document\"", clean_text(field_, 80)));
    }
    type_ = class_of(value);
    for (const Field& field : value.fields()) child(field.name).add(field.value);
    if (!value.is(Kind::kArray)) return;
    MongoShape& element = child(field_);
    // The documents of an array share one struct, in which a field that is empty in all of them comes last.
    for (const Value& item : value.items()) {
      for (const auto& [name, inner] : item.fields()) {
        if (!inner.is_container() || !inner.fields().empty() || !inner.items().empty()) (void)element.child(name);
      }
    }
    for (const Value& item : value.items()) element.add(item);
  }

  void append_signature(std::string& out) const {
    fmt::format_to(std::back_inserter(out), "{}:{}{}(", field_.size(), field_, static_cast<int>(type_.value_or(Type::kString)));
    for (const MongoShape& inner : children_) inner.append_signature(out);
    out += ')';
  }

  // A struct is named by its path.
  [[nodiscard]] Schema schema(const std::string& path, SchemaCache& schemas) const {
    if (path.size() > kMongoSchemaNameBytesMax || schemas.arena().over_limit())
      throw DataError("the names of the document's nested fields are too long for a schema");
    const Type type = type_.value_or(Type::kString);
    if (type == Type::kInstant) return {.type = Type::kInt64, .optional = true, .name = kTimestampName, .version = 1};
    if (type == Type::kArray) return {.type = type, .optional = true, .items = schemas.add(children_.front().schema(path, schemas))};
    if (type < Type::kStruct) return {.type = type, .optional = true};
    schemas.charge(path.size());
    Schema out{.optional = type != kMongoCodeType,
               .name = type == kMongoRegexType ? "io.debezium.mongodb.regex" : schemas.arena().copy(path)};
    for (const MongoShape& inner : children_) {
      schemas.charge(inner.field_.size());
      out.members.push_back(
          {schemas.arena().copy(inner.field_), schemas.add(inner.schema(fmt::format("{}.{}", path, inner.field_), schemas))});
    }
    return out;
  }

  // Gives each struct all fields of its schema, in order.
  [[nodiscard]] Value completed(const Value& value, Arena& arena) const {
    if (!value.is_container()) return value;
    if (arena.over_limit()) throw DataError("the document needs too much memory");
    for (Value& item : value.items()) item = children_.front().completed(item, arena);
    if (value.is(Kind::kArray)) return value;
    Value out = tagged(Type::kStruct, Value::object());
    for (const MongoShape& inner : children_) out.append(arena, inner.field_, Value());
    for (const auto& [name, inner] : value.fields()) {
      const std::size_t at = positions_.at(name);
      out.fields()[at].value = children_[at].completed(inner, arena);
    }
    return out;
  }

 private:
  MongoShape& child(std::string_view field) {
    const auto [entry, is_new] = positions_.try_emplace(field, children_.size());
    return is_new ? children_.emplace_back(field) : children_[entry->second];
  }

  std::string_view field_;
  std::optional<Type> type_;
  std::vector<MongoShape> children_;  // a struct's fields, or an array's one element
  std::unordered_map<std::string_view, std::size_t> positions_;
};

}  // namespace

Value parse_extended_json(std::string_view text, Arena& arena) {
  auto json = transform::parse_json(text, arena);
  if (!json) json = transform::parse_json(arena.copy(with_tagged_non_finite_numbers(text)), arena);
  if (!json) throw DataError(fmt::format("the document is not Extended JSON: {}", json.error().message()));
  return *json;
}

Datum MongoDocuments::to_struct(const Value& document, std::optional<std::string_view> name, Arena& arena, SchemaCache& schemas) const {
  const Value typed = MongoValueReader{*this, arena}.document(document);
  MongoShape shape;
  shape.add(typed);
  std::string signature = name ? fmt::format("{}:{}", name->size(), *name) : "-";
  shape.append_signature(signature);
  const auto make_schema = [&] {
    // Java prints a missing name as null in the names of nested structs.
    const std::string path(name.value_or("null"));
    Schema schema = shape.schema(has_avro_names ? avro_full_name(path) : path, schemas);
    schema.optional = false;
    if (!name) schema.name.reset();
    return schema;
  };
  return {schemas.derive(this, nullptr, make_schema, signature), shape.completed(typed, arena)};
}

}  // namespace sluice::smt
