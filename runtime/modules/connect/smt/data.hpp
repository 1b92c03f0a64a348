// SPDX-License-Identifier: Apache-2.0
// Kafka Connect's data model on top of Value. Functions in this folder throw DataError for a record that they cannot handle.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <span>
#include <tuple>

#include "codec/value/schema.hpp"

namespace sluice::smt {

using transform::Arena, transform::Field, transform::Kind, transform::Value;
using DataError = format::FormatError;

inline constexpr std::int64_t kDayMs = 86'400'000;
inline constexpr std::string_view kDecimalName = "org.apache.kafka.connect.data.Decimal";
inline constexpr std::string_view kDateName = "org.apache.kafka.connect.data.Date";
inline constexpr std::string_view kTimeName = "org.apache.kafka.connect.data.Time";
inline constexpr std::string_view kTimestampName = "org.apache.kafka.connect.data.Timestamp";

// A schema's type, or a value's Java class. The last two are only classes: BigDecimal, and java.util.Date in milliseconds.
enum class Type : std::uint8_t {
  kInt8,
  kInt16,
  kInt32,
  kInt64,
  kFloat,
  kDouble,
  kBoolean,
  kString,
  kBytes,
  kArray,
  kMap,
  kStruct,
  kDecimal,
  kInstant
};
// The name that JsonConverter writes.
[[nodiscard]] std::string_view type_name(Type type);

// Every value except null carries its class in its type tag. A struct is an object with its schema's fields, in order. A map is an
// object, or an array of pairs if its keys are not strings. Values are shared, so a transform builds new containers instead of editing.
[[nodiscard]] Value tagged(Type type, Value value);
[[nodiscard]] inline Type class_of(const Value& value) {
  return static_cast<Type>(value.type_tag());
}
[[nodiscard]] inline bool is_null(const Value& value) {
  return value.is(Kind::kNull);
}
[[nodiscard]] inline Value string_value(std::string_view text) {
  return tagged(Type::kString, Value::string(text));
}
// Keeps the low bits of a number that is too wide for `type`, as a Java cast does.
[[nodiscard]] Value integer_value(Type type, std::int64_t number, Arena& arena);
// The text is that of Java's toString(), which may be NaN or Infinity.
[[nodiscard]] Value real_value(Type type, double number, Arena& arena);
// Rounds a number's text to a float or a double.
[[nodiscard]] double read_real(Type type, std::string_view text);
// Copies one level of an object.
[[nodiscard]] Value shallow_copy(const Value& object, Arena& arena);

// Orders the entries as a java.util.HashMap with this initial capacity does. The bytes of a key, and so its partition, depend on it.
void order_as_hash_map(Value& map, std::size_t capacity = 16);
void order_as_hash_map(std::span<std::string_view> keys, std::size_t capacity = 16);
// The capacity of a HashMap that copies `map`, in Java 19 and later.
[[nodiscard]] inline std::size_t copy_capacity(const Value& map) {
  return map.fields().empty() ? 16 : (map.fields().size() * 4 + 2) / 3;
}

struct Schema;
struct Member {
  std::string_view name{};
  const Schema* schema = nullptr;
};

// Text and values point into the configuration or the SchemaCache.
struct Schema {
  Type type = Type::kStruct;
  bool optional = false;
  std::optional<std::string_view> name{};
  std::optional<std::int64_t> version{};
  std::optional<std::string_view> doc{};
  Value parameters{};
  Value fallback{};  // the default value
  std::vector<Member> members{};
  const Schema* keys = nullptr;
  const Schema* items = nullptr;  // also a map's values

  // Null if the struct has no such field.
  [[nodiscard]] const Schema* find(std::string_view field) const;
  [[nodiscard]] const Schema& require(std::string_view field) const;
  // A required schema with the same type, name, version, doc and parameters, and no fields.
  [[nodiscard]] Schema basics() const;
};

// Owns the schemas of one chain, so that each is parsed once and each transform derives its output schema once.
class SchemaCache {
 public:
  // Throws if a struct repeats a field name.
  [[nodiscard]] const Schema* add(Schema schema);
  // Calls `make` once for each combination of the other arguments.
  [[nodiscard]] const Schema* derive(const void* owner, const Schema* input, const std::function<Schema()>& make,
                                     std::string_view variant = {});
  [[nodiscard]] Arena& arena() { return arena_; }
  // Counts text that a caller has put into the arena or a table.
  void charge(std::size_t bytes) { bytes_ += bytes; }
  // Forgets everything if the cache has grown too large. Call it only between records.
  void trim();

  std::map<std::pair<bool, std::string_view>, const Schema*> parsed;     // by the converter's replace.null.with.default and the JSON
  std::map<std::pair<const void*, const Schema*>, std::string> written;  // by converter

 private:
  Arena arena_;
  std::deque<Schema> schemas_;
  std::map<std::tuple<const void*, const Schema*, std::string_view>, const Schema*> derived_;
  std::size_t bytes_ = 0;
};

// A key or a value. Without a schema, it is "schemaless".
struct Datum {
  const Schema* schema = nullptr;
  Value value{};

  // Throws unless this is a struct, or a map without a schema.
  void require_fields() const;
  // A missing field of a map is null; one of a struct is an error.
  [[nodiscard]] Value get(std::string_view field, bool use_default) const;
  // A copy of the struct or map. With `use_default`, a struct's null fields have their default values.
  [[nodiscard]] Value copy_fields(bool use_default, Arena& arena) const;
};

// Java's toString(), as StringConverter writes it.
[[nodiscard]] std::string java_text(const Value& value);
// The text that SimpleHeaderConverter writes.
[[nodiscard]] std::string header_text(const Datum& datum);

}  // namespace sluice::smt
