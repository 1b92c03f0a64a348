// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/commands/remote_schema.hpp"

#include <algorithm>
#include <cctype>
#include <map>
#include <set>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

std::string folded_name(std::string name) {
  for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return name;
}

void mark_shared_names(std::vector<TableSchema>& schemas) {
  for (const std::string_view kind : {"indexes", "checks", "foreign_keys"}) {
    std::map<std::string, int> uses;
    for (TableSchema& schema : schemas) {
      for (const json::object* item : schema.items(kind)) ++uses[folded_name(raw_field(*item, "name"))];
    }
    for (TableSchema& schema : schemas) {
      for (json::object* item : schema.items(kind)) {
        if (uses[folded_name(raw_field(*item, "name"))] > 1) (*item)["name_is_shared"] = true;
      }
    }
  }
}

std::set<std::string> folded_names(const json::array& items, std::string_view member) {
  std::set<std::string> names;
  for (const json::value& item : items)
    names.insert(folded_name(item.is_string() ? std::string(item.get_string()) : raw_field(item, member)));
  return names;
}

// Returns false if the parent or one of its columns is not mirrored.
bool link_to_parent(json::object& key, const std::vector<TableSchema>& schemas) {
  const std::pair parent_name(raw_field(key, "parent_schema"), raw_field(key, "parent"));
  const auto parent = std::ranges::find(schemas, parent_name, [](const TableSchema& s) { return std::pair(s.table.schema, s.table.name); });
  const json::value whole_key = key;
  const std::set<std::string> columns = folded_names(array_field(whole_key, "parent_columns"), "");
  if (parent == schemas.end() || !std::ranges::includes(folded_names(array_field(parent->description, "columns"), "name"), columns))
    return false;
  key["parent_is_unique"] = std::ranges::any_of(array_field(parent->description, "indexes"), [&](const json::value& index) {
    return value_field(index, "unique") == true && folded_names(array_field(index, "parts"), "column") == columns;
  });
  return true;
}

void link_foreign_keys(TableSchema& schema, const std::vector<TableSchema>& schemas) {
  json::array kept;
  json::array notes = array_field(schema.description, "notes");
  for (json::object* key : schema.items("foreign_keys")) {
    if (link_to_parent(*key, schemas)) {
      kept.push_back(*key);
    } else {
      notes.push_back(json::object{{"reason", "It refers to a table or column that is not mirrored"},
                                   {"object", "foreign key " + raw_field(*key, "name")}});
    }
  }
  schema.description.get_object()["foreign_keys"] = std::move(kept);
  schema.description.get_object()["notes"] = std::move(notes);
}

}  // namespace

std::vector<json::object*> TableSchema::items(std::string_view name) {
  std::vector<json::object*> objects;
  if (json::array* const list = description.get_object()[name].if_array()) {
    for (json::value& item : *list) {
      if (item.is_object()) objects.push_back(&item.get_object());
    }
  }
  return objects;
}

json::object TableSchema::arguments(std::string_view stage, bool apply) const {
  json::object out = table.arguments();
  out["stage"] = stage;
  out["apply"] = apply;
  out["decided"] = decided;
  out["table"] = description;
  return out;
}

void TableSchema::decide(const json::value& conversions) {
  for (json::object* column : items("columns")) {
    if (const json::value& type = value_field(conversions, raw_field(*column, "name")); type.is_string()) (*column)["wanted_type"] = type;
  }
  decided = true;
}

Result<bool> carries_schema(const RemoteMirror& mirror) {
  SLUICE_TRY(const bool describes, mirror.has_action(mirror::Side::kSource, "schema"));
  return describes ? mirror.has_action(mirror::Side::kTarget, "cutover") : false;
}

Result<TableSchema> describe_table(const RemoteMirror& mirror, const MirroredTable& table, bool with_database) {
  json::object arguments = table.arguments();
  arguments["with_database"] = with_database;
  auto described = mirror.act(mirror::Side::kSource, "schema", arguments);
  if (!described) return fail(std::move(described).error().with("table", table.label()));
  if (!value_field(*described, "columns").is_array()) return fail(http::Errc::kProtocol, "the response to action schema has no columns");
  return TableSchema{.table = table, .description = *std::move(described)};
}

Result<std::vector<TableSchema>> describe_tables(const RemoteMirror& mirror, const std::vector<MirroredTable>& tables) {
  std::vector<TableSchema> schemas;
  std::set<std::string> databases;
  for (const MirroredTable& table : tables) {
    SLUICE_TRY(TableSchema schema, describe_table(mirror, table, databases.insert(table.schema).second));
    schemas.push_back(std::move(schema));
  }
  for (TableSchema& schema : schemas) link_foreign_keys(schema, schemas);
  mark_shared_names(schemas);
  return schemas;
}

void defer_foreign_keys(std::vector<TableSchema>& schemas) {
  for (TableSchema& schema : schemas) {
    for (json::object* key : schema.items("foreign_keys")) (*key)["deferrable"] = (*key)["deferred"] = true;
  }
}

}  // namespace sluice::app
