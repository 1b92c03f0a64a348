// SPDX-License-Identifier: Apache-2.0
// The member `foreign_keys` of the state.
#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include "cascades/key_tracker.hpp"

namespace sluice::mysql_cdc {
namespace {

using cdc::json_quote;

std::string encode_names(const std::vector<std::string>& names) {
  std::string list;
  for (const std::string& name : names) sql::append_item(list, json_quote(name), ",");
  return '[' + list + ']';
}

std::vector<std::string> decode_names(JsonValue list) {
  std::vector<std::string> names;
  for (const JsonValue name : list) names.emplace_back(name.text());
  return names;
}

// `how` has a digit for each action, flag and match. The state has a size limit.
std::string encode_foreign_key(const ForeignKey& key) {
  std::string how =
      fmt::format("{}{}{:d}{:d}", static_cast<int>(key.on_delete), static_cast<int>(key.on_update), key.is_assignable, key.is_doubtful);
  for (const ForeignKey::Match match : key.matches) how += std::to_string(static_cast<int>(match));
  const std::string database = key.parent.database == key.child.database ? "" : R"("db":)" + json_quote(key.parent.database) + ',';
  return fmt::format(R"({{"name":{},"on":{},{}"to":{},"at":{},"how":"{}"}})", json_quote(key.name), encode_names(key.columns), database,
                     json_quote(key.parent.table), encode_names(key.referenced), how);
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
std::string encode_by_table(const std::map<TableName, std::string>& values) {
  std::map<std::string, std::string> databases;
  for (const auto& [name, value] : values) sql::append_item(databases[name.database], json_quote(name.table) + ':' + value, ",");
  std::string members;
  for (const auto& [name, tables] : databases) sql::append_item(members, fmt::format("{}:{{{}}}", json_quote(name), tables), ",");
  return '{' + members + '}';
}

}  // namespace

std::string KeyTracker::encode() const {
  if (tracked_.empty() && indexes_per_byte_ == kPlainIndexesPerByte) return "";
  std::map<TableName, std::string> keys;
  for (const TableName& table : tracked_) {
    std::string list;
    for (const ForeignKey& key : graph_.keys_of(table)) sql::append_item(list, encode_foreign_key(key), ",");
    keys[table] = '[' + list + ']';
  }
  std::map<TableName, std::string> spellings;
  for (const auto& [table, columns] : spellings_) {
    std::string members;
    for (const auto& [column, seen] : columns) sql::append_item(members, fmt::format("{}:{}", json_quote(column), seen.bits), ",");
    spellings[table] = '{' + members + '}';
  }
  return fmt::format(R"({{"generation":{},"indexes":{},"tables":{},"spellings":{}}})", json_quote(state_.capture->generation),
                     indexes_per_byte_, encode_by_table(keys), encode_by_table(spellings));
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
