// SPDX-License-Identifier: Apache-2.0
#include "rows.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include <sluice/paging/json_response.hpp>
#include <sluice/time/rfc3339.hpp>
#include <sluice/values/inference.hpp>

#include "connectors/lib/documents/index_headers.hpp"
#include "field_mappings.hpp"

namespace sluice::elasticsearch_source {
namespace {

// Bounds the stored position if the names of unmapped fields are data.
constexpr std::ptrdiff_t kLearntColumnsMax = 500;

// What documents have shown about a column. The numbers are stored, and only grow.
enum class Learnt : std::uint8_t { kUnmapped = 0, kHasFractions = 1, kHasArrays = 2 };

Type type_of_field(JsonValue field) {
  constexpr auto kStrings = std::to_array<std::string_view>({"wildcard", "search_as_you_type", "ip", "version"});
  const std::string_view type = field["type"].text();
  if (type.ends_with("keyword") || type.ends_with("text") || std::ranges::count(kStrings, type) > 0) return {.kind = TypeKind::kString};
  if (type == "long" || type == "integer" || type == "short" || type == "byte") return {.kind = TypeKind::kInt64};
  if (type == "unsigned_long") return {.kind = TypeKind::kDecimal};
  if (type == "double" || type.ends_with("float")) return {.kind = TypeKind::kDouble};
  if (type == "boolean") return {.kind = TypeKind::kBool};
  if (type == "binary") return {.kind = TypeKind::kBinary};
  if (type == "date") return parse_type("timestamptz");
  if (type == "date_nanos") return parse_type("timestamptz(9)");
  return {.kind = TypeKind::kJson};
}

bool is_number(const Type& type) {
  return type.kind == TypeKind::kInt64 || type.kind == TypeKind::kDouble || type.kind == TypeKind::kDecimal;
}

// The type of a field that two indexes map differently.
Type common_type(const Type& one, const Type& other) {
  if (one.kind == other.kind) return one.scale > other.scale ? one : other;
  if (one.kind == TypeKind::kJson || other.kind == TypeKind::kJson) return {.kind = TypeKind::kJson};
  return {.kind = is_number(one) && is_number(other) ? TypeKind::kDecimal : TypeKind::kString};
}

// Any field may hold an array, and `_source` keeps the fraction that an integer field drops.
std::optional<Learnt> difference(JsonValue value, const Type& type) {
  if (value.kind() == JsonKind::kArray && type.kind != TypeKind::kJson) return Learnt::kHasArrays;
  if (type.kind == TypeKind::kInt64 && value.text().find_first_of(".eE") != std::string_view::npos) return Learnt::kHasFractions;
  return std::nullopt;
}

// Writes a value as its field means it. `parsed` is the server's reading of a date.
void write_value(JsonValue value, JsonValue field, JsonValue parsed, JsonWriter& row) {
  const TypeKind kind = type_of_field(field).kind;
  const bool is_scalar = value.kind() > JsonKind::kNull && value.kind() < JsonKind::kArray;
  // The server drops the digits beyond milliseconds, which the text still has.
  const bool has_standard_format = !field["format"].exists() || field["format"].text().find("date_optional_time") != std::string_view::npos;
  const auto is_standard_time = [&](TypeKind form) {
    return kind == TypeKind::kTimestampTz && has_standard_format && values::kind_of_time(value.text(), 9) == form;
  };
  if (!is_scalar || kind == TypeKind::kJson || kind == TypeKind::kBinary || is_standard_time(TypeKind::kTimestampTz)) {
    row.value(value);
  } else if (is_standard_time(TypeKind::kTimestamp)) {
    row.string(std::string(value.text()) + 'Z');
  } else if (kind == TypeKind::kString) {
    row.string(value.text());
  } else if (kind == TypeKind::kBool) {
    const bool is_valid = value.text().empty() || value.text() == "false" || value.text() == "true";
    is_valid ? row.boolean(value.text() == "true") : row.value(value);
  } else if (value.text().empty()) {
    row.null();
  } else {
    // The target of a `copy_to` also has the dates of other fields.
    const bool is_parsed = kind == TypeKind::kTimestampTz && json_element(parsed).exists() && !json_element(parsed, 1).exists();
    row.value(is_parsed ? json_element(parsed) : value);
  }
}

// The time in `@timestamp`. The server has parsed any format other than RFC 3339. Returns 0 if there is none.
std::int64_t time_of_document(JsonValue hit) {
  constexpr std::string_view kField = "@timestamp";
  if (const auto written = rfc3339_to_us(hit["_source"][kField].text())) return *written;
  return rfc3339_to_us(json_element(hit["fields"][kField]).text()).value_or(0);
}

}  // namespace

void Rows::set_mappings(JsonResponse mappings) {
  mapped_.clear();
  mappings_ = std::move(mappings);
  for (const JsonValue index : mappings_->json()) {
    for (const JsonValue field : index["mappings"]["properties"]) {
      if (field["type"].text() == "alias") continue;
      const Type type = type_of_field(field);
      Type& known = mapped_.try_emplace(std::string(field.key()), type).first->second;
      known = common_type(known, type);
    }
  }
}

JsonValue Rows::mapping_of(const std::string& index) const {
  return mappings_ ? mappings_->json()[index]["mappings"] : JsonValue();
}

std::vector<DateField> Rows::date_fields(const std::string& index) const {
  const JsonValue mapping = mapping_of(index);
  std::vector<DateField> dates;
  if (settings_.keep_source || mapping["_source"]["enabled"].as_bool() == false) return dates;
  for (const JsonValue field : mapping["properties"]) {
    if (type_of_field(field).kind == TypeKind::kTimestampTz)
      dates.push_back({.name = std::string(field.key()), .has_doc_values = field["doc_values"].as_bool() != false});
  }
  return dates;
}

// A document may write a member of an object as a top-level field with a dot in its name.
Type Rows::mapped_type(std::string_view name) const {
  if (name == "_routing") return {.kind = TypeKind::kString};
  if (const auto found = mapped_.find(name); found != mapped_.end()) return found->second;
  for (const JsonValue index : mappings_ ? mappings_->json() : JsonValue()) {
    const Type type = type_of_field(documents::find_field(index["mappings"], name));
    if (type.kind != TypeKind::kJson && type.kind != TypeKind::kTimestampTz) return type;
  }
  return {};
}

void Rows::plan(std::span<const JsonValue> hits, Offsets& position) {
  if (settings_.keep_source) return;
  const auto is_column = [](const auto& entry) { return entry.first.starts_with(kLearntColumnPrefix); };
  std::ptrdiff_t count = std::ranges::count_if(position, is_column);
  const auto note = [&](std::string_view name, Learnt learnt) {
    const std::string key = std::string(kLearntColumnPrefix).append(name);
    if (!position.contains(key) && ++count > kLearntColumnsMax) return;
    position[key] = std::max(position[key], static_cast<std::int64_t>(learnt));
  };
  for (const JsonValue hit : hits) {
    if (hit["_routing"].exists()) note("_routing", Learnt::kUnmapped);
    for (const JsonValue value : hit["_source"]) {
      if (!mapped_.contains(value.key())) note(value.key(), Learnt::kUnmapped);
      if (const auto found = difference(value, mapped_type(value.key()))) note(value.key(), *found);
    }
  }
  columns_ = mapped_;
  for (const auto& entry : position) {
    if (!is_column(entry)) continue;
    const std::string name = entry.first.substr(kLearntColumnPrefix.size());
    Type& type = columns_[name] = mapped_type(name);
    if (entry.second == static_cast<std::int64_t>(Learnt::kHasArrays)) type = {.kind = TypeKind::kJson};
    if (entry.second == static_cast<std::int64_t>(Learnt::kHasFractions) && type.kind == TypeKind::kInt64)
      type = {.kind = TypeKind::kDecimal};
  }
  description_ = describe(columns_);
}

std::string Rows::describe(const Columns& columns) const {
  TableSchema table;
  if (settings_.index_in_key) table.columns.push_back({.name = "_index", .type = {.kind = TypeKind::kString}, .key = true});
  table.columns.push_back({.name = "_id", .type = {.kind = TypeKind::kString}, .key = true});
  for (const auto& [name, type] : columns) table.columns.push_back({.name = name, .type = type});
  return format_table_schema(table);
}

// A null for each absent column makes the row replace the whole stored row.
void Rows::write_typed_fields(JsonValue mapping, JsonValue hit, JsonWriter& row) const {
  std::set<std::string_view> written;
  if (hit["_routing"].exists()) written.insert("_routing");
  for (const JsonValue value : hit["_source"]) {
    written.insert(value.key());
    write_value(value, documents::find_field(mapping, value.key()), hit["fields"][value.key()], row.key(value.key()));
  }
  for (const auto& column : columns_) {
    if (!written.contains(column.first)) row.key(column.first).null();
  }
}

void Rows::convert(const std::string& index, JsonValue hit, Item& item) const {
  item.event_time_us = time_of_document(hit);
  JsonWriter row(item.payload);
  row.begin_object();
  if (settings_.index_in_key) row.key("_index").string(index);
  row.key("_id").value(hit["_id"]);
  if (hit["_routing"].exists()) row.key("_routing").value(hit["_routing"]);
  if (settings_.keep_source) {
    Columns fields;
    for (const JsonValue value : hit["_source"]) {
      row.key(value.key()).value(value);
      // The sink renames a column with the name of this metadata field.
      if (value.key() != "_doc_count") fields.emplace(value.key(), Type{.kind = TypeKind::kOther});
    }
    item.headers.emplace_back(cdc::kTableSchemaHeader, describe(fields));
    item.headers.emplace_back(documents::kMappingHeader, field_mappings(mapping_of(index), hit["_source"]));
  } else {
    write_typed_fields(mapping_of(index), hit, row);
    item.headers.emplace_back(cdc::kTableSchemaHeader, description_);
  }
  row.end_object();
}

}  // namespace sluice::elasticsearch_source
