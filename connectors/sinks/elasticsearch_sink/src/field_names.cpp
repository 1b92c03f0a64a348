// SPDX-License-Identifier: Apache-2.0
#include "field_names.hpp"

#include <algorithm>
#include <array>

#include <sluice/json_writer.hpp>

#include "connectors/lib/documents/renaming_target.hpp"
#include "connectors/lib/sql/stored_names.hpp"

namespace sluice::elasticsearch_sink {
namespace {

// Both servers reserve these. Renaming a field that one of them accepts would change existing indexes.
constexpr auto kMetadataFields =
    std::to_array<std::string_view>({"_data_stream_timestamp", kDocCountField, "_field_names", "_id", "_ignored", "_index", "_nested_path",
                                     "_routing", "_seq_no", "_source", "_version"});

// The server reads dots as a path, and ignores those at the end.
bool has_blank_part(std::string_view name) {
  if (name.find('.') == std::string_view::npos) return name.empty();
  while (name.ends_with('.')) name.remove_suffix(1);
  for (std::size_t dot = 0; dot != std::string_view::npos; name.remove_prefix(dot + 1)) {
    dot = name.find('.');
    if (std::ranges::all_of(name.substr(0, dot), [](unsigned char c) { return c <= ' '; })) return true;
  }
  return false;
}

bool is_source_metadata(std::string_view name) {
  return name == "_id" || name == "_index" || name == "_routing";
}

std::optional<std::string> replaced_field_name(std::string_view name, const TableSchema* table) {
  if (name == kDocCountField && (table == nullptr || table->find(name) == nullptr)) return std::nullopt;
  return documents::replaced_name(stored_field_name, name);
}

}  // namespace

std::optional<std::string> stored_field_name(std::string_view name, bool /*is_whole_key*/) {
  const bool is_metadata = name.starts_with('_') && std::ranges::count(kMetadataFields, name.substr(0, name.find('.'))) > 0;
  // Only a single value conflicts with the server's own _primary_term.
  if (!is_metadata && name != "_primary_term" && !has_blank_part(name)) return std::nullopt;
  std::string replacement = sql::unreserved_name(name);
  std::ranges::replace(replacement, '.', '_');
  return replacement;
}

std::string_view FieldNames::rename(JsonValue document, const TableSchema* table, bool has_metadata) {
  bool changes = false;
  for (const JsonValue field : document) changes = changes || replaced_field_name(field.key(), table);
  if (!changes) return {};
  document_.clear();
  JsonWriter json(document_);
  json.begin_object();
  for (const JsonValue field : document) {
    if (has_metadata && is_source_metadata(field.key())) continue;
    const std::optional<std::string> name = replaced_field_name(field.key(), table);
    if (name && document[*name].exists()) throw documents::name_conflict("elasticsearch.rejected", field.key(), *name);
    json.key(name ? *name : field.key()).value(field);
  }
  json.end_object();
  return document_;
}

const TableSchema* FieldNames::rename(const TableSchema* table, bool has_metadata) {
  const auto replacement = [](const TableColumn& column) { return documents::replaced_name(stored_field_name, column.name); };
  if (table == nullptr || std::ranges::none_of(table->columns, [&](const TableColumn& column) { return replacement(column).has_value(); }))
    return table;
  table_ = *table;
  if (has_metadata) std::erase_if(table_.columns, [](const TableColumn& column) { return is_source_metadata(column.name); });
  for (TableColumn& column : table_.columns) column.name = replacement(column).value_or(column.name);
  return &table_;
}

}  // namespace sluice::elasticsearch_sink
