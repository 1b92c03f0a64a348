// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/move/table_schema.hpp"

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

json::object TableSchema::arguments() const {
  json::object out = table.arguments();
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

Result<std::vector<TableSchema>> describe_tables(const MoveEnds& ends, const std::vector<MirroredTable>& tables, bool surveys) {
  constexpr std::size_t kTablesPerRequest = 200;  // a result may have 8 MiB
  std::vector<TableSchema> schemas;
  std::set<std::string> databases;
  while (schemas.size() < tables.size()) {
    json::array names;
    for (std::size_t i = schemas.size(); i < std::min(tables.size(), schemas.size() + kTablesPerRequest); ++i)
      names.emplace_back(tables[i].arguments()).get_object()["with_database"] = databases.insert(tables[i].schema).second;
    json::object arguments{{"survey", surveys}};
    arguments["tables"] = names;
    SLUICE_TRY(const json::value described, ends.act(mirror::Side::kSource, "schema", arguments));
    const json::array& descriptions = array_field(described, "tables");
    const auto has_columns = [](const json::value& description) { return value_field(description, "columns").is_array(); };
    if (descriptions.size() != names.size() || !std::ranges::all_of(descriptions, has_columns))
      return fail(http::Errc::kProtocol, "the response to action schema is incomplete; upgrade the source");
    for (const json::value& description : descriptions)
      schemas.push_back({.table = tables[schemas.size()], .description = json::value(description, json::storage_ptr())});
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
