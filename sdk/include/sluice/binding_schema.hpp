// SPDX-License-Identifier: Apache-2.0
// What a Binding declares, without the types of its struct: the part of binding.hpp that is compiled once. Authors use binding.hpp.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace sluice::detail {

// Durations are milliseconds, sizes bytes, secrets and enum values texts.
using TextPairs = std::vector<std::pair<std::string, std::string>>;
using Value = std::variant<bool, std::int64_t, double, std::string, std::vector<std::string>, TextPairs, std::vector<std::int64_t>>;

enum class FieldType : std::uint8_t {
  kBool,
  kInteger,
  kNumber,
  kText,
  kEnum,
  kDuration,
  kSize,
  kSecret,
  kTextList,
  kTextMap,
  kSecretMap,
  kSection,
  kIntegerList
};

enum class PathKind : std::uint8_t { kNone, kPath, kPattern, kCommand };

struct Schema;

struct Field {
  std::string name;
  std::string description;
  FieldType type = FieldType::kText;
  bool required = true;
  std::optional<Value> fallback;
  std::optional<Value> min;  // of the value; of a text, list or map: of its length, as an integer
  std::optional<Value> max;
  std::vector<std::string> names;  // kEnum: what it may be
  TextPairs old_values;            // kEnum: each old spelling and its current one
  PathKind path = PathKind::kNone;
  bool file_only = false;
  std::function<void(void* object, Value&& value)> set;
  std::function<void*(void* object)> descend;  // kSection: the member itself
  std::shared_ptr<const Schema> section;       // kSection
};

// An old key. Both names are paths from the schema that holds the alias, with a dot after each table.
struct Alias {
  std::string old_name;
  std::string name;
  TextPairs values;  // each old value and its current one; empty if the values are the same
};

struct Schema {
  std::vector<Field> fields;
  std::vector<Alias> aliases;
  TextPairs tables;                                  // names and descriptions given to Binding::table
  std::function<void(void* object)> normalize;       // may be empty
  std::function<void(const void* object)> validate;  // may be empty
};

// These throw std::logic_error if the key is not declared yet or does not support the option.
void mark_path(Schema& schema, std::string_view name, PathKind kind);
void mark_file_only(Schema& schema, std::string_view name);
void add_alias(Schema& schema, Alias alias);
void add_value_alias(Schema& schema, std::string_view name, std::string old_value, std::string value);
// Finds a key by its name or its dotted path.
[[nodiscard]] const Field& field_at(const Schema& schema, std::string_view path);
// Moves the keys of each of `schema.tables` into a section.
void nest_tables(Schema& schema);

// Fills the object; a ConfigError names the first fault by its JSON pointer.
void parse_into(const Schema& schema, std::string_view json, void* object);
[[nodiscard]] std::string schema_json(const Schema& schema);
[[nodiscard]] std::string markdown_table(const Schema& schema);

// The candidate that differs least from `name` (insertions, deletions, changes, swaps), or nothing if none is near.
[[nodiscard]] std::optional<std::string> nearest(std::string_view name, const std::vector<std::string>& candidates);

}  // namespace sluice::detail
