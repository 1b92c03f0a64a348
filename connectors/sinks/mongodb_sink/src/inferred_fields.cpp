// SPDX-License-Identifier: Apache-2.0
#include "inferred_fields.hpp"

#include <sluice/values/widening.hpp>

#include "date.hpp"
#include "markers.hpp"
#include "native_types.hpp"

namespace sluice::mongodb_sink {
namespace {

// These keep the marker small if the names are data, such as user ids. Further fields are stored as they are.
constexpr std::size_t kInferredFieldsMax = 1000;
constexpr std::size_t kInferredNameBytesMax = 255;

// MongoDB compares all numbers with each other, and has one type for dates and timestamps.
TypeKind inferred_kind(JsonValue field) {
  const TypeKind kind = values::infer_type(field, {.integer = TypeKind::kDecimal}).kind;
  return values::is_time_kind(kind) || is_extended_date(field) ? TypeKind::kTimestampTz : kind;
}

values::Storage inferred_storage(std::string_view type) {
  for (const TypeKind kind : {TypeKind::kBool, TypeKind::kDecimal, TypeKind::kTimestampTz}) {
    if (type != format_type({.kind = kind})) continue;
    values::Storage storage = bson_storage({.kind = kind});
    storage.has_non_finite = false;
    return storage;
  }
  return {.kind = TypeKind::kString};
}

}  // namespace

// Every worker stores the marker before its first document, so the marker is read after the collection.
InferredFields::InferredFields(Client& client, const Settings& settings, const std::string& collection, bool is_new)
    : marker_id_("inferred_types/" + collection) {
  const bool is_empty = !client.find_one(collection, {});
  if (is_empty && (is_new || !load(client, settings)))
    write_marker(client, settings, Action::kReplace, single("_id", marker_id_), "infer_types");
  is_enabled_ = load(client, settings);
}

bool InferredFields::load(Client& client, const Settings& settings) {
  const std::optional<Document> marker = find_optional_marker(client, settings, marker_id_);
  if (!marker) return false;
  for (const Document& field : marker->children("fields")) fields_.try_emplace(field.text("name"), inferred_storage(field.text("type")));
  return true;
}

void InferredFields::learn(Client& client, const Settings& settings, const TableSchema* declared, JsonValue row) {
  Document added;
  std::size_t count = 0;
  std::size_t position = 0;
  for (const JsonValue field : row) {
    const std::string_view name = field.key();
    const Type* const given = declared_type(declared, name, position++);
    // A CSV column of numbers or times loses its declared type at its first text.
    if ((given != nullptr && is_source_table(*declared)) || fields_.contains(name) || name == "_id") continue;
    const TypeKind kind = inferred_kind(field);
    if (given != nullptr && !values::is_number_kind(given->kind) && !values::is_time_kind(given->kind)) continue;
    if (kind == TypeKind::kUnknown || fields_.size() + count >= kInferredFieldsMax || name.size() > kInferredNameBytesMax ||
        name.find('\0') != std::string_view::npos || name.starts_with(values::kOriginalPrefix))
      continue;
    Document entry = single("name", name);
    entry.add("type", format_type({.kind = kind}));
    added.add(std::to_string(count++), entry);
  }
  if (count == 0) return;
  Document update = single("filter", single("_id", marker_id_));
  update.add("change", single("$addToSet", single("fields", Document(BCON_NEW("$each", BCON_ARRAY(added.get()))))));
  write_marker(client, settings, Action::kUpdateMatch, update, "infer_types");
  load(client, settings);
}

const values::Storage* InferredFields::storage_for(JsonValue field) const {
  const auto found = fields_.find(field.key());
  if (found == fields_.end() || found->second.kind == TypeKind::kString || is_extended_date(field)) return nullptr;
  return found->second.kind == TypeKind::kDecimal && field.as_int64() ? nullptr : &found->second;
}

}  // namespace sluice::mongodb_sink
