// SPDX-License-Identifier: Apache-2.0
#include "copied_mappings.hpp"

#include <fmt/format.h>

#include "field_types.hpp"
#include "json_object.hpp"

namespace sluice::elasticsearch_sink {
namespace {

// The part of the mapping `wanted` that `found` lacks, or "". Both describe the same field.
std::string missing_part(JsonValue wanted, JsonValue found) {
  std::string part;
  if (!found.exists()) {
    wanted.append_json(part);
    return part;
  }
  const std::string_view type = found["type"].text();
  if ((!type.empty() && type != "object" && type != "nested") || is_json_object(found)) return part;
  if (found["enabled"].as_bool() == false || found["dynamic"].text() != wanted["dynamic"].text()) return part;
  bool has_members = false;
  JsonWriter json(part);
  json.begin_object();
  copy_members(found, [](std::string_view option) { return option != "properties"; }, json);
  json.key("properties").begin_object();
  for (const JsonValue member : wanted["properties"]) {
    const std::string inner = missing_part(member, find_field(found, member.key()));
    if (!inner.empty()) json.key(member.key()).raw(inner);
    has_members = has_members || !inner.empty();
  }
  json.end_object().end_object();
  return has_members ? part : "";
}

// Says where the mapping `wanted` differs from that of an earlier source index. `found` is the destination's mapping of the field.
std::optional<std::string> find_conflict(JsonValue wanted, JsonValue found, const std::string& path, CopiedTypes& types) {
  const std::string_view type = wanted["type"].text();
  if (!type.empty() && type != "object") {
    const std::string& first = types.try_emplace(path, type).first->second;
    if (first != type && found["type"].text() == first)
      return fmt::format("the source's indexes map {} as {} and as {}", wanted.key(), first, type);
  }
  for (const JsonValue member : wanted["properties"]) {
    if (auto conflict = find_conflict(member, find_field(found, member.key()), fmt::format("{}.{}", path, member.key()), types))
      return conflict;
  }
  return std::nullopt;
}

bool is_left_to_owner(JsonValue mapping) {
  return (mapping["dynamic"].exists() && mapping["dynamic"].text() != "true") || mapping["enabled"].as_bool() == false ||
         mapping["dynamic_templates"].exists();
}

}  // namespace

void copy_missing_mappings(TypedIndexes& typed, const Context& context, const std::string& index, const TableSchema& table,
                           std::string_view mappings, CopiedTypes& types) {
  typed.extend(index, {});
  if (is_left_to_owner(typed.mapping(index))) return;
  JsonDocument document;
  for (const JsonValue field : document.parse(mappings)) {
    const TableColumn* const column = table.find(field.key());
    if (column == nullptr || column->type.kind != TypeKind::kOther) continue;
    const auto missing = [&] { return missing_part(field, find_field(typed.mapping(index), field.key())); };
    const std::string part = missing();
    auto reason = part.empty() ? std::nullopt : typed.try_to_map(index, object_with(field.key(), part));
    // Another worker may have mapped the field since it was read.
    if (!reason || missing().empty())
      reason = find_conflict(field, find_field(typed.mapping(index), field.key()), index + '.' + column->name, types);
    if (!reason) continue;
    context.raise_condition(
        {.code = "elasticsearch.mapping_not_copied",
         .subject = index + '.' + column->name,
         .text = fmt::format("the field {} of {} cannot get the source's mapping, so queries may give other answers: {}", column->name,
                             index, *reason),
         .hint = "Create the index with the source's settings and mapping, and copy the documents again."});
    context.sync_conditions();
  }
}

}  // namespace sluice::elasticsearch_sink
