// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "codec/binary/connect_types.hpp"
#include "codec/value/schema.hpp"

namespace sluice::format {

enum class AvroKind : std::uint8_t {
  kNull,
  kBoolean,
  kInt,
  kLong,
  kFloat,
  kDouble,
  kBytes,
  kString,
  kRecord,
  kEnum,
  kFixed,
  kArray,
  kMap,
  kUnion
};
enum class AvroLogical : std::uint8_t { kNone, kDecimal, kBigDecimal, kUuid, kDuration, kDate, kTime, kTimestamp, kLocalTimestamp };

struct AvroType;

struct AvroField {
  std::string_view name{};
  const AvroType* type = nullptr;
  const Value* fallback = nullptr;  // the default
};

struct AvroType {
  AvroKind kind = AvroKind::kNull;
  std::string_view name{};  // without namespace; the kind's name for an unnamed type
  std::string full_name{};
  std::vector<std::string_view> aliases{};
  std::vector<AvroField> fields{};
  std::vector<std::string_view> symbols{};
  std::map<std::string_view, std::size_t> index{};  // of fields, their aliases, or symbols
  const Value* default_symbol = nullptr;
  std::vector<const AvroType*> children{};  // a union's branches, or the one element type
  std::int64_t size = 0;
  AvroLogical logical = AvroLogical::kNone;
  std::int64_t precision = 0;
  std::int64_t scale = 0;  // fraction digits of a decimal, or of the seconds of a time
  ConnectType connect{};
  Value definition{};     // the JSON that defines this type; null for a union
  std::uint16_t tag = 0;  // for Value::type_tag(); equal in all schemas for types with the same branch_name()

  [[nodiscard]] bool is_temporal() const { return logical >= AvroLogical::kDate; }
  // The name of this type as a branch of a union, as in Avro's JSON encoding.
  [[nodiscard]] std::string_view branch_name() const { return full_name.empty() ? name : full_name; }
};

// Whether a name such as "int" or "record" means a kind, and so cannot refer to a named type.
[[nodiscard]] bool is_avro_kind_name(std::string_view name);

struct AvroParsing {
  bool tagged = true;  // the process has few tags, so a schema that is never used for data takes none
  std::size_t name_bytes_max = SIZE_MAX;
};

// A parsed Avro schema. It owns its types.
class AvroTypes {
 public:
  // Throws FormatError.
  explicit AvroTypes(const SchemaTexts& texts, AvroParsing parsing = {});

  [[nodiscard]] const AvroType& root() const { return *root_; }
  [[nodiscard]] const std::deque<AvroType>& all() const { return types_; }
  // The first types of all() come from the schemas that the last one refers to.
  [[nodiscard]] std::size_t referenced_count() const { return referenced_count_; }

 private:
  [[nodiscard]] const AvroType* parse(const Value& json, std::string_view space);
  [[nodiscard]] const AvroType* parse_union(const Value& json, std::string_view space);
  [[nodiscard]] const AvroType* defined_by_reference(const Value& json, std::string_view space) const;
  void parse_named(AvroType& type, const Value& json, std::string_view space);
  void parse_fields(AvroType& type, const Value& fields, std::string_view space);

  AvroParsing parsing_;
  std::size_t referenced_count_ = 0;
  Arena arena_;
  std::deque<AvroType> types_;
  std::map<std::string, std::size_t> named_;  // positions in types_
  const AvroType* root_ = nullptr;
};

}  // namespace sluice::format
