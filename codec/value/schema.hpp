// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "codec/value/value.hpp"

namespace sluice::format {

using transform::Arena;
using transform::Kind;
using transform::Value;

inline constexpr std::size_t kSchemaBytesMax = 16U << 20;

// A schema is invalid, or a record does not fit it. The codec turns it into an Error.
struct FormatError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

struct SchemaText {
  std::string name{};
  std::string text{};
};
// A schema, preceded by the schemas that it refers to.
using SchemaTexts = std::vector<SchemaText>;

// Converts the payloads of one format and schema. Throws FormatError. Not thread-safe.
class Schema {
 public:
  virtual ~Schema() = default;
  // The value may point into the payload, the arena and this schema.
  [[nodiscard]] virtual Value decode(std::string_view payload, Arena& arena) = 0;
  // Appends to `out`.
  virtual void encode(const Value& value, std::string& out) = 0;
  // The schema as a registry stores it. Empty for formats that registries do not have.
  [[nodiscard]] virtual std::string registry_text() const { return {}; }
  // See Codec::column_types.
  [[nodiscard]] virtual std::string_view column_types() { return {}; }
};

// These throw FormatError.
[[nodiscard]] std::string read_schema_file(const std::filesystem::path& file);
// Also converts UTF-16 and drops a byte order mark.
[[nodiscard]] std::string read_schema_text(const std::filesystem::path& file);
// The result points only into `arena`.
[[nodiscard]] Value from_json(std::string_view text, Arena& arena);
[[nodiscard]] std::string to_json(const Value& value);
[[nodiscard]] Value checked_string(std::string_view text);
void check_limits(std::size_t depth, const Arena& arena);

// Null if the field is missing.
[[nodiscard]] Value member(const Value& object, std::string_view name);
// The shortest text that reads back as the same 32-bit float.
[[nodiscard]] Value float_value(Arena& arena, float number);

}  // namespace sluice::format
