// SPDX-License-Identifier: Apache-2.0
// The member `foreign_keys` of the state.
#include <fmt/format.h>

#include "cascades/key_tracker.hpp"
#include "connectors/lib/cdc/json_text.hpp"

namespace sluice::mysql_cdc {
namespace {

std::vector<std::string> decode_names(JsonValue list) {
  std::vector<std::string> names;
  for (const JsonValue name : list) names.emplace_back(name.text());
  return names;
}

// `how` has a digit for each action, flag and match. The state has a size limit.
void write_foreign_key(const ForeignKey& key, JsonWriter& json) {
  std::string how =
      fmt::format("{}{}{:d}{:d}", static_cast<int>(key.on_delete), static_cast<int>(key.on_update), key.is_assignable, key.is_doubtful);
  for (const ForeignKey::Match match : key.matches) how += std::to_string(static_cast<int>(match));
  json.begin_object().key("name").string(key.name).key("on").strings(key.columns);
  if (key.parent.database != key.child.database) json.key("db").string(key.parent.database);
  json.key("to").string(key.parent.table).key("at").strings(key.referenced).key("how").string(how).end_object();
}

ForeignKey decode_foreign_key(const TableName& child, JsonValue entry) {
  const std::string_view how = entry["how"].text();
  const auto digit = [&](std::size_t i) { return static_cast<std::uint8_t>(i < how.size() ? how[i] - '0' : 0); };
  ForeignKey key{.child = child,
                 .name = std::string(entry["name"].text()),
                 .columns = decode_names(entry["on"]),
                 .parent = {entry["db"].exists() ? std::string(entry["db"].text()) : child.database, std::string(entry["to"].text())},
                 .referenced = decode_names(entry["at"]),
                 .on_delete = ForeignKey::Action{digit(0)},
                 .on_update = ForeignKey::Action{digit(1)},
                 .is_assignable = digit(2) != 0,
                 .is_doubtful = digit(3) != 0};
  constexpr std::size_t kFirstMatch = 4;
  for (std::size_t i = 0; how.size() > kFirstMatch && i < key.columns.size(); ++i)
    key.matches.push_back(ForeignKey::Match{digit(kFirstMatch + i)});
  if (key.referenced.size() != key.columns.size()) key.referenced.clear();
  key.is_doubtful = key.is_doubtful || key.referenced.empty();
  return key;
}

// Writes {"database":{"table":VALUE}}.
void write_by_table(const std::map<TableName, std::string>& values, JsonWriter& json) {
  json.begin_object();
  for (auto at = values.begin(); at != values.end();) {
    const std::string& database = at->first.database;
    json.key(database).begin_object();
    for (; at != values.end() && at->first.database == database; ++at) json.key(at->first.table).raw(at->second);
    json.end_object();
  }
  json.end_object();
}

}  // namespace

std::string KeyTracker::encode() const {
  if (tracked_.empty() && indexes_per_byte_ == kPlainIndexesPerByte) return "";
  std::map<TableName, std::string> keys;
  for (const TableName& table : tracked_) {
    JsonWriter json(keys[table], JsonWriter::Text::kUnchecked);
    json.begin_array();
    for (const ForeignKey& key : graph_.keys_of(table)) write_foreign_key(key, json);
    json.end_array();
  }
  std::map<TableName, std::string> spellings;
  for (const auto& [table, columns] : spellings_) {
    JsonWriter json(spellings[table], JsonWriter::Text::kUnchecked);
    json.begin_object();
    for (const auto& [column, seen] : columns) json.key(column).number(seen.bits);
    json.end_object();
  }
  return cdc::json_text([&](JsonWriter& json) {
    json.begin_object().key("generation").string(state_.capture->generation).key("indexes").number(indexes_per_byte_);
    write_by_table(keys, json.key("tables"));
    write_by_table(spellings, json.key("spellings"));
    json.end_object();
  });
}

void KeyTracker::decode(std::string_view text) {
  JsonDocument document;
  const JsonValue root = document.parse(text);
  if (root["generation"].text() != state_.capture->generation) return;
  indexes_per_byte_ = std::max(kPlainIndexesPerByte, root["indexes"].as_int64().value_or(0));
  if (!is_active_) return;
  for (const JsonValue database : root["tables"]) {
    for (const JsonValue table : database) {
      const TableName name{std::string(database.key()), std::string(table.key())};
      KeyGraph::Keys keys;
      for (const JsonValue key : table) keys.push_back(decode_foreign_key(name, key));
      set(name, std::move(keys));
    }
  }
  for (const JsonValue database : root["spellings"]) {
    for (const JsonValue table : database) {
      auto& columns = spellings_[{std::string(database.key()), std::string(table.key())}];
      for (const JsonValue column : table) columns[std::string(column.key())] = {static_cast<unsigned>(column.as_int64().value_or(0))};
    }
  }
}

}  // namespace sluice::mysql_cdc
