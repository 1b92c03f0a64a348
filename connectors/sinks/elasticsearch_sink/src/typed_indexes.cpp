// SPDX-License-Identifier: Apache-2.0
#include "typed_indexes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "field_types.hpp"
#include "json_object.hpp"

namespace sluice::elasticsearch_sink {
namespace {

constexpr std::string_view kTypedMark = "sluice_native_types";

[[noreturn]] void throw_cannot_map(const std::string& index, std::string_view reason) {
  throw TransientError("elasticsearch.unavailable", fmt::format("cannot map the columns of {}: {}", index, reason),
                       {.hint = "Let the user read and change the index's mapping, or set native_types = false and infer_types = false."});
}

// The server replaces the whole _meta object.
std::string marked_mapping(JsonValue meta, std::string_view properties) {
  std::string body;
  JsonWriter json(body);
  json.begin_object().key("_meta").begin_object().key(kTypedMark).boolean(true);
  copy_members(meta, [](std::string_view name) { return name != kTypedMark; }, json);
  json.end_object().key("properties").raw(properties.empty() ? "{}" : properties).end_object();
  return body;
}

}  // namespace

TypedIndexes::Cached& TypedIndexes::load(const std::string& index) {
  Cached& cached = cached_[index];
  if (cached.is_loaded) return cached;
  const HttpResult& response = cluster_.send("GET", index_path(index) + "/_mapping");
  cached.is_hidden = response.status == 403;
  // After a rollover, the alias writes to the index with the highest name.
  std::string_view newest;
  for (const JsonValue each : cached.is_hidden || is_missing_index(response) ? JsonValue() : parse_response(response, cached.document)) {
    const JsonValue found = each["mappings"];
    cached.is_typed = cached.is_typed || found["_meta"][kTypedMark].exists();
    for (const JsonValue field : found["properties"]) cached.is_typed = cached.is_typed || is_own_field(field);
    if (!newest.empty()) cached.newest = std::max(newest, each.key());
    if (each.key() < newest) continue;
    newest = each.key();
    cached.mapping = found;
  }
  cached.has_json = has_json_members(cached.mapping);
  cached.is_loaded = true;
  return cached;
}

JsonValue TypedIndexes::mapping(const std::string& index) {
  return load(index).mapping;
}

bool TypedIndexes::is_typed(const std::string& index) {
  return load(index).is_typed;
}

std::int64_t TypedIndexes::field_limit(const std::string& index) {
  constexpr std::int64_t kDefaultLimit = 1000;
  const std::string setting = "index.mapping.total_fields.limit";
  Cached& cached = load(index);
  if (cached.field_limit > 0) return cached.field_limit;
  const HttpResult& response =
      cluster_.send("GET", index_path(cached.newest.empty() ? index : cached.newest) + "/_settings/" + setting + "?flat_settings=true");
  std::int64_t limit = kDefaultLimit;
  JsonDocument parsed;
  for (const JsonValue each : is_refusal(response) ? JsonValue() : parse_response(response, parsed)) {
    const std::string_view text = each["settings"][setting].text();
    std::from_chars(text.data(), text.data() + text.size(), limit);
  }
  return cached.field_limit = limit;
}

std::optional<std::string> TypedIndexes::put_mapping(const std::string& index, const std::string& body) {
  const HttpResult& response = cluster_.send("PUT", index_path(index) + "/_mapping", body);
  if (response.status == 200) return std::nullopt;
  if (!is_refusal(response)) throw_http_error(response);
  std::string reason = response.body.substr(0, 500);
  if (response.status != 400) throw_cannot_map(index, reason);
  return reason;
}

// An older index behind the alias may have other types.
std::optional<std::string> TypedIndexes::try_to_map(const std::string& index, const std::string& properties) {
  const std::string newest = load(index).newest;
  cached_.erase(index);
  return put_mapping(newest.empty() ? index : newest, object_with("properties", properties));
}

void TypedIndexes::extend(const std::string& index, std::span<const TableColumn> columns) {
  const JsonValue found = mapping(index);
  if (!found.exists()) throw_cannot_map(index, "its mapping cannot be read");
  const std::string properties = missing_properties(found, columns, maps_unsigned_);
  if (properties.empty() && is_typed(index)) return;
  const std::string body = marked_mapping(found["_meta"], properties);
  cached_.erase(index);
  const auto reason = put_mapping(index, body);
  if (!reason) return;
  // Another worker may have mapped the field since it was read.
  if (missing_properties(mapping(index), columns, maps_unsigned_) != properties) return extend(index, columns);
  throw RecordError("elasticsearch.rejected", fmt::format("cannot map the columns of {}: {}", index, *reason), {.http_status = 400});
}

std::vector<mirror::StoredColumn> TypedIndexes::stored_columns(const std::string& index, std::span<const TableColumn> columns,
                                                               const std::set<std::string>& replaced) {
  const JsonValue found = mapping(index);
  std::vector<mirror::StoredColumn> stored;
  for (const TableColumn& column : columns) {
    auto storage = field_storage(replaced.contains(column.name) ? JsonValue() : find_field(found, column.name), column.type);
    if (!storage || column.name.starts_with(values::kOriginalPrefix)) continue;
    stored.push_back({.name = column.name,
                      .storage = *std::move(storage),
                      .has_originals = find_field(found, values::original_column(column.name)).exists()});
  }
  return stored;
}

}  // namespace sluice::elasticsearch_sink
