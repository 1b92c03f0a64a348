// SPDX-License-Identifier: Apache-2.0
#include "field_types.hpp"

#include <algorithm>
#include <array>

#include <sluice/json_writer.hpp>
#include <sluice/values/addresses.hpp>
#include <sluice/values/inference.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/times.hpp>

#include "dynamic_templates.hpp"
#include "field_values.hpp"
#include "json_object.hpp"

namespace sluice::elasticsearch_sink {
namespace {

struct FieldType {
  TypeKind kind;
  std::string_view label;           // stored in the field's metadata
  std::string_view type;            // the server's
  std::string_view detected;        // what a dynamic template calls such values
  std::string_view subfields = {};  // JSON
};

// A term has at most 32,766 bytes, and a character up to 4.
constexpr int kKeywordLimit = 8191;
constexpr std::string_view kKeywordSubfield = R"({"keyword":{"type":"keyword","ignore_above":8191}})";
constexpr std::string_view kNumberSubfields =
    R"({"keyword":{"type":"keyword","ignore_above":8191},"number":{"type":"double","ignore_malformed":true}})";
constexpr std::string_view kStringSubfields = R"({"keyword":{"type":"keyword","ignore_above":8191},"text":{"type":"text"}})";
// `date` indexes milliseconds, and `date_nanos` only the years 1970 to 2262.
constexpr std::string_view kNanosSubfield = R"({"nanos":{"type":"date_nanos","ignore_malformed":true}})";

// An object cannot have metadata, so this unused member marks it.
constexpr std::string_view kJsonMark = "_sluice_json";

constexpr auto kFieldTypes = std::to_array<FieldType>({
    {TypeKind::kBool, "boolean", "boolean", "boolean"},
    {TypeKind::kInt64, "integer", "long", "long"},
    {TypeKind::kDouble, "number", "double", "double"},
    {TypeKind::kDecimal, "unsigned", "unsigned_long", "long"},
    {TypeKind::kString, "string", "text", "string", kKeywordSubfield},
    {TypeKind::kBinary, "binary", "binary", "binary", kKeywordSubfield},
    {TypeKind::kUuid, "uuid", "keyword", "string"},
    {TypeKind::kOther, "address", "ip", "string"},
    {TypeKind::kTime, "time", "keyword", "string"},
    {TypeKind::kDate, "date", "date", "date"},
    {TypeKind::kTimestamp, "timestamp", "date", "date", kNanosSubfield},
    {TypeKind::kJson, "json", "object", "object"},
    {TypeKind::kStruct, "struct", "object", "object"},
});

bool has_fixed_members(const Type& type) {
  const auto is_odd = [](const std::string& name) {
    return name.find('.') != std::string::npos || name.find_first_not_of(" \t\r\n") == std::string::npos;
  };
  return !type.names.empty() && std::ranges::none_of(type.names, is_odd) &&
         std::ranges::count(type.children, TypeKind::kUnknown, &Type::kind) == 0;
}

TypeKind stored_kind(const Type& type) {
  using enum TypeKind;
  constexpr int kLongDigits = 18;
  switch (type.kind) {
    case kInt16:
    case kInt32:
      return kInt64;
    case kDecimal:
      return type.scale == 0 && type.precision > 0 && type.precision <= kLongDigits ? kInt64 : kDouble;
    case kFloat:
      return kDouble;
    case kOther:
      return values::address_bits(type) != 0 ? kOther : kString;
    case kTimestampTz:
      return kTimestamp;
    case kUnknown:
    case kMap:
      return kJson;
    case kStruct:
      return has_fixed_members(type) ? kStruct : kJson;
    default:
      return type.kind;
  }
}

const FieldType& wanted_type(const Type& type, bool maps_unsigned = false) {
  const TypeKind kind = maps_unsigned && type.is_unsigned ? TypeKind::kDecimal : stored_kind(item_type(type));
  return *std::ranges::find(kFieldTypes, kind, &FieldType::kind);
}

bool is_flat_field(JsonValue field) {
  return field["type"].text() == "flat_object" || field["type"].text() == "flattened";
}

// Null if the owner has chosen the mapping, unless that is a flat field, which takes any JSON.
const FieldType* own_type(JsonValue field) {
  const std::string_view label = is_flat_field(field) || is_json_object(field) ? "json" : field["meta"]["sluice_type"].text();
  const auto* const found = std::ranges::find(kFieldTypes, label, &FieldType::label);
  return found == kFieldTypes.end() ? nullptr : found;
}

values::Storage time_storage(TypeKind kind, const Type& type) {
  constexpr std::int64_t kFirstDay = -719'162;  // 0001-01-01
  constexpr std::int64_t kEndDay = 2'932'897;   // 10000-01-01
  constexpr int kMicroseconds = 6;
  constexpr int kNanoseconds = 9;
  if (kind == TypeKind::kDate) return {.kind = kind, .min = kFirstDay, .max = kEndDay - 1};
  if (kind == TypeKind::kTime) return {.kind = kind, .scale = kNanoseconds};
  const std::int64_t day = values::kDaySeconds * values::counts_per_second(kMicroseconds);
  const bool has_nanos = type.scale > kMicroseconds;
  return {.kind = type.kind == TypeKind::kTimestampTz ? type.kind : kind,
          .scale = has_nanos ? kNanoseconds : kMicroseconds,
          .count_digits = values::Storage::of(type).count_digits,
          .min = has_nanos ? 1 - INT64_MAX : kFirstDay * day,
          .max = has_nanos ? INT64_MAX - 1 : (kEndDay * day) - 1};
}

values::Storage storage_as(TypeKind kind, const Type& type) {
  using enum TypeKind;
  if (kind == kJson) return json_storage(JsonField::kMembers);
  if (kind == kDecimal) return unsigned_storage();
  if (kind == kDouble && type.kind == kDecimal) return decimal_storage();
  if (kind == kDate || kind == kTime || kind == kTimestamp) return time_storage(kind, type);
  return {.kind = kind == kUuid ? kString : kind, .has_non_finite = false};
}

// `label` may be empty.
std::string leaf_mapping(std::string_view type, std::string_view label, bool limits_length, std::string_view subfields = {},
                         bool skips_malformed = false) {
  std::string mapping;
  JsonWriter json(mapping);
  json.begin_object().key("type").string(type);
  if (!label.empty()) json.key("meta").begin_object().key("sluice_type").string(label).end_object();
  if (limits_length) json.key("ignore_above").number(kKeywordLimit);
  if (skips_malformed) json.key("ignore_malformed").boolean(true);
  if (!subfields.empty()) json.key("fields").raw(subfields);
  json.end_object();
  return mapping;
}

std::string json_object_mapping() {
  std::string mapping;
  JsonWriter json(mapping);
  json.begin_object().key("dynamic").boolean(false).key("properties").begin_object();
  json.key(kJsonMark).raw(leaf_mapping("boolean", "member", /*limits_length=*/false)).end_object().end_object();
  return mapping;
}

class PropertyPlanner {
 public:
  PropertyPlanner(JsonValue templates, bool maps_unsigned) : templates_(templates), maps_unsigned_(maps_unsigned) {}

  [[nodiscard]] std::string properties(JsonValue parent, const std::string& prefix, std::span<const TableColumn> columns) const {
    const bool is_closed = (parent["dynamic"].exists() && parent["dynamic"].text() != "true") || parent["enabled"].as_bool() == false;
    std::string out;
    JsonWriter json(out);
    json.begin_object();
    for (const TableColumn& column : columns) {
      const JsonValue field = find_field(parent, column.name);
      std::string mapping;
      if (column.name.starts_with(values::kOriginalPrefix)) {
        if (!field.exists()) mapping = leaf_mapping("keyword", "", /*limits_length=*/true);
      } else if (!is_closed && column.type.kind != TypeKind::kUnknown) {
        mapping = property(field, prefix + column.name, item_type(column.type));
      }
      if (!mapping.empty()) json.key(column.name).raw(mapping);
    }
    json.end_object();
    return out == "{}" ? "" : out;
  }

 private:
  [[nodiscard]] std::string property(JsonValue field, const std::string& path, const Type& type) const {
    const FieldType& wanted = wanted_type(type, maps_unsigned_);
    if (field.exists() && (wanted.kind != TypeKind::kStruct || field["type"].exists() || is_json_object(field))) return "";
    if (auto chosen = field.exists() ? std::nullopt : apply_dynamic_templates(templates_, path, wanted.detected, wanted.type))
      return *chosen;
    if (wanted.kind == TypeKind::kJson) return json_object_mapping();
    if (wanted.kind != TypeKind::kStruct) return leaf_mapping(wanted.type, wanted.label, wanted.kind == TypeKind::kUuid, wanted.subfields);
    const std::string members = properties(field, path + '.', table_of(type).columns);
    return members.empty() ? "" : object_with("properties", members);
  }

  JsonValue templates_;
  bool maps_unsigned_;
};

}  // namespace

const Type& item_type(const Type& type) {
  const Type* item = &type;
  while (item->kind == TypeKind::kList) item = &item->children.at(0);
  return *item;
}

bool is_own_field(JsonValue field) {
  return field["meta"]["sluice_type"].exists();
}

bool is_json_object(JsonValue field) {
  return field["properties"][kJsonMark].exists();
}

bool has_json_members(JsonValue field) {
  bool found = is_json_object(field);
  for (const JsonValue member : found ? JsonValue() : field["properties"]) found = found || has_json_members(member);
  return found;
}

MemberMapping member_mapping(std::string_view type, StringMembers strings, std::string_view first) {
  constexpr std::size_t kDateSize = 10;
  const auto leaf = [](std::string_view leaf_type, std::string_view subfields, int fields, bool skips_malformed = false) {
    return MemberMapping{.json = leaf_mapping(leaf_type, "member", leaf_type == "keyword", subfields, skips_malformed), .fields = fields};
  };
  if (type == "object") return {.json = R"({"type":"object"})"};
  if (type != "keyword" || strings == StringMembers::kKeyword) return leaf(type, "", 1);
  if (strings == StringMembers::kByValue) {
    if (values::kind_of_time(first) == TypeKind::kTimestampTz && first[kDateSize] == 'T')
      return leaf("date", kStringSubfields, 3, /*skips_malformed=*/true);
    const auto number = values::split_number(first, values::NumberSyntax::kJson);
    if (values::is_non_finite(first) || (number && number->written_scale > 0))
      return leaf("double", kStringSubfields, 3, /*skips_malformed=*/true);
    if (number) return leaf("text", kNumberSubfields, 3);
  }
  return leaf("text", kKeywordSubfield, 2);
}

bool is_outdated_field(JsonValue field, const Type& type) {
  const FieldType* const own = own_type(field);
  return own != nullptr && type.kind != TypeKind::kUnknown && own != &wanted_type(type) &&
         own != &wanted_type(type, /*maps_unsigned=*/true);
}

std::optional<values::Storage> field_storage(JsonValue field, const Type& type) {
  using enum TypeKind;
  const FieldType* const own = own_type(field);
  if (type.kind == kUnknown && own == nullptr) return std::nullopt;
  const auto part = [](JsonValue mapping, const Type& child) { return field_storage(mapping, child).value_or(values::Storage::of(child)); };
  if (type.kind == kList && item_type(type).kind != kUnknown)
    return values::Storage{.kind = kList, .nests = true, .children = {part(field, type.children.at(0))}};
  if (is_flat_field(field)) return json_storage(JsonField::kFlat);
  if (own != nullptr) return storage_as(own->kind, type);
  const FieldType& wanted = wanted_type(type);
  if (wanted.kind == kStruct) {
    values::Storage storage{.kind = kStruct, .names = type.names};
    for (std::size_t i = 0; i < type.names.size(); ++i)
      storage.children.push_back(part(find_field(field, type.names[i]), type.children.at(i)));
    return storage;
  }
  const std::string_view found = field["type"].text();
  if (wanted.kind == kJson && field.exists()) {
    if (found.ends_with("text") || found.ends_with("keyword") || found == "wildcard") return std::nullopt;
    return json_storage(JsonField::kOther);
  }
  if (field.exists() && (found != wanted.type || field["format"].exists())) return std::nullopt;
  return storage_as(wanted.kind, type);
}

std::optional<values::Storage> inferred_storage(JsonValue field) {
  const FieldType* const own = own_type(field);
  if (own == nullptr || is_flat_field(field)) return std::nullopt;
  return storage_as(own->kind, {.kind = own->kind == TypeKind::kTimestamp ? TypeKind::kTimestampTz : TypeKind::kDecimal});
}

std::string missing_properties(JsonValue mapping, std::span<const TableColumn> columns, bool maps_unsigned) {
  return PropertyPlanner(mapping["dynamic_templates"], maps_unsigned).properties(mapping, "", columns);
}

}  // namespace sluice::elasticsearch_sink
