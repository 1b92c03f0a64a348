// SPDX-License-Identifier: Apache-2.0
#include "typed_indexes.hpp"

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>

#include "field_types.hpp"

namespace sluice::elasticsearch_sink {
namespace {

constexpr std::string_view kTypedMark = "sluice_native_types";

[[noreturn]] void throw_cannot_map(const std::string& index, std::string_view reason, const char* remedy) {
  throw TransientError("elasticsearch.unavailable", fmt::format("cannot map the columns of {}: {}", index, reason),
                       {.hint = fmt::format("{}, or set native_types = false.", remedy)});
}

// The server replaces the whole _meta object.
std::string marked_meta(JsonValue meta) {
  std::string out = fmt::format(R"({{"{}":true)", kTypedMark);
  for (const JsonValue member : meta) {
    if (member.key() != kTypedMark) member.append_json(out.append(",").append(cdc::json_quote(member.key())).append(":"));
  }
  return out + '}';
}

}  // namespace

const TypedIndexes::Cached& TypedIndexes::load(const std::string& index) {
  Cached& cached = cached_[index];
  if (cached.is_loaded) return cached;
  const HttpResult& response = cluster_.send("GET", index_path(index) + "/_mapping");
  const bool is_hidden = is_missing_index(response) || response.status == 403;
  // After a rollover, the alias writes to the index with the highest name.
  std::string_view newest;
  for (const JsonValue each : is_hidden ? JsonValue() : parse_response(response, cached.document)) {
    const JsonValue found = each["mappings"];
    cached.is_typed = cached.is_typed || found["_meta"][kTypedMark].exists();
    for (const JsonValue field : found["properties"]) cached.is_typed = cached.is_typed || is_own_field(field);
    if (each.key() < newest) continue;
    newest = each.key();
    cached.mapping = found;
  }
  cached.is_loaded = true;
  return cached;
}

JsonValue TypedIndexes::mapping(const std::string& index) {
  return load(index).mapping;
}

bool TypedIndexes::is_typed(const std::string& index) {
  return load(index).is_typed;
}

void TypedIndexes::extend(const std::string& index, std::span<const TableColumn> columns) {
  constexpr const char* kGrant = "Let the user read and change the index's mapping";
  // OpenSearch has the first type, and Elasticsearch the second. The user may lack the privilege to ask for the version.
  for (const std::string_view json_type : {"flat_object", "flattened"}) {
    const JsonValue found = mapping(index);
    if (!found.exists()) throw_cannot_map(index, "its mapping cannot be read", kGrant);
    const std::string properties = missing_properties(found, columns, json_type);
    if (properties.empty() && is_typed(index)) return;
    const std::string body =
        fmt::format(R"({{"_meta":{},"properties":{}}})", marked_meta(found["_meta"]), properties.empty() ? "{}" : properties);
    cached_.erase(index);
    const HttpResult& response = cluster_.send("PUT", index_path(index) + "/_mapping", body);
    if (response.status == 200) return;
    if (!is_refusal(response)) throw_http_error(response);
    const std::string reason = response.body.substr(0, 500);
    if (response.status != 400) throw_cannot_map(index, reason, kGrant);
    if (reason.find(fmt::format("type [{}]", json_type)) != std::string::npos) continue;
    // Another worker may have mapped the field since it was read.
    if (missing_properties(mapping(index), columns, json_type) != properties) return extend(index, columns);
    throw RecordError("elasticsearch.rejected", fmt::format("cannot map the columns of {}: {}", index, reason), {.http_status = 400});
  }
  throw_cannot_map(index, "the server has neither flat_object nor flattened", "Map the JSON columns yourself");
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
