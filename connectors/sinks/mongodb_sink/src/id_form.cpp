// SPDX-License-Identifier: Apache-2.0
#include "id_form.hpp"

#include <algorithm>
#include <stdexcept>

#include <sluice/values/scalars.hpp>

#include "connectors/lib/sql/stored_names.hpp"
#include "date.hpp"
#include "markers.hpp"
#include "native_types.hpp"

namespace sluice::mongodb_sink {
namespace {

std::string id_form_marker(const std::string& collection) {
  return "native_ids/" + collection;
}

// MongoDB makes an exception for a DBRef.
bool has_operator_name(JsonValue value) {
  if (is_extended_date(value) || (value["$ref"].exists() && value["$id"].exists())) return false;
  bool is_found = false;
  for (const JsonValue member : value) is_found = is_found || member.key().starts_with('$') || has_operator_name(member);
  return is_found;
}

// For a collection that has lost its marker, as after a restore. A string may be an id of the other form.
bool shows_native_ids(Client& client, const std::string& collection, std::span<const TableColumn> columns) {
  const std::optional<Document> sample = client.find_one(collection, {});
  if (!sample || columns.empty()) return false;
  const std::optional<Document> parts = sample->child("_id");
  const auto is_native = [&](const TableColumn& column) {
    bson_iter_t part;
    if (!bson_iter_init_find(&part, (parts ? *parts : *sample).get(), parts ? id_part_name(column.name).c_str() : "_id")) return false;
    const bson_type_t type = bson_iter_type(&part);
    return type == BSON_TYPE_BINARY || type == BSON_TYPE_DATE_TIME || type == BSON_TYPE_DECIMAL128;
  };
  return std::ranges::all_of(columns, is_native) && !client.find_one(collection, single("_id", single("$type", "string")));
}

}  // namespace

bool has_native_id(const TableColumn& column) {
  using enum TypeKind;
  const TypeKind kind = column.type.kind;
  return column.key && !column.type.notation && (kind == kUuid || kind == kDecimal || kind == kDate || kind == kBinary);
}

std::string id_part_name(std::string_view field) {
  return std::string(field.starts_with('$') ? "_" : "").append(field);
}

bool can_be_id(JsonValue value) {
  return value.exists() && !value.is_null() && value.kind() != JsonKind::kArray && !has_operator_name(value);
}

std::optional<std::string> stored_field_name(std::string_view name, bool is_whole_key) {
  return name == "_id" && !is_whole_key ? std::optional(sql::unreserved_name(name)) : std::nullopt;
}

IdForm::IdForm(const std::optional<Document>& marker) {
  const std::string text = marker ? marker->text("key") : "";
  try {
    if (!text.empty()) key_ = parse_table_schema(text);
  } catch (const std::invalid_argument& error) {
    throw ConnectorError("mongodb.server", "the stored form of a collection's ids is corrupt: " + std::string(error.what()));
  }
}

IdForm IdForm::stored(Client& client, const Settings& settings, const std::string& collection) {
  return IdForm(find_optional_marker(client, settings, id_form_marker(collection)));
}

IdForm IdForm::choose(Client& client, const Settings& settings, const std::string& collection, const Choice& choice) {
  IdForm wanted;
  for (const TableColumn& column : choice.columns) {
    if (settings.native_ids && has_native_id(column)) wanted.key_.columns.push_back(column);
  }
  const std::optional<Document> known = find_optional_marker(client, settings, id_form_marker(collection));
  if (known ? !choice.is_new : !wanted.is_native()) return IdForm(known);
  if (client.find_one(collection, {}) || (!choice.staging.empty() && client.find_one(choice.staging, {}))) {
    // The documents may be those of another worker, which has stored its form before them.
    if (const auto marker = client.find_one(settings.checkpoint_collection, single("_id", id_form_marker(collection))))
      return IdForm(marker);
    if (!shows_native_ids(client, collection, wanted.key_.columns)) wanted = {};
  } else if (!choice.has_native_types) {
    wanted = {};
  }
  wanted.store(client, settings, collection);
  return wanted;
}

void IdForm::store(Client& client, const Settings& settings, const std::string& collection) const {
  Document marker = single("_id", id_form_marker(collection));
  marker.add("key", is_native() ? format_table_schema(key_) : "");
  write_marker(client, settings, Action::kReplace, marker, "native_ids");
}

void IdForm::add_part(Document& document, std::string_view name, const mirror::Field& field, std::span<const TableColumn> columns) const {
  if (!is_native()) return document.add(name, field.value);
  const auto described = std::ranges::find(columns, field.name, &TableColumn::name);
  const bool is_described = described != columns.end() && described->key && described->type.kind != TypeKind::kUnknown;
  const TableColumn* const column = is_described ? &*described : key_.find(field.name);
  const bool is_scalar = field.value.kind() == JsonKind::kString || field.value.kind() == JsonKind::kNumber;
  if (column == nullptr || !has_native_id(*column) || !is_scalar) return document.add(name, field.value);
  values::Value value;
  if (values::decode_scalar(field.value.text(), bson_storage(column->type), value) == values::Fit::kExact)
    return add_native(document, name, value);
  document.add(name, field.value.text());
}

Document IdForm::id_of(std::span<const mirror::Field> key, std::span<const TableColumn> columns) const {
  if (key.empty()) reject_record("the key has no fields");
  Document id;
  if (key.size() == 1) {
    add_part(id, "_id", key.front(), columns);
    return id;
  }
  // MongoDB compares documents field by field, so the order must not depend on the producer.
  std::vector<mirror::Field> sorted(key.begin(), key.end());
  std::ranges::sort(sorted, {}, &mirror::Field::name);
  for (const mirror::Field& field : sorted) add_part(id, id_part_name(field.name), field, columns);
  return single("_id", id);
}

}  // namespace sluice::mongodb_sink
