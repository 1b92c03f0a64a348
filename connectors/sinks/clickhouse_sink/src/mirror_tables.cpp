// SPDX-License-Identifier: Apache-2.0
#include "mirror_tables.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "type_map.hpp"

namespace sluice::clickhouse_sink {
namespace {

constexpr std::string_view kOwnTableComment = "Created by Sluice";
constexpr const char* kMirrorLayout =
    "add the columns _version UInt64 and _deleted UInt8, and use ENGINE = ReplacingMergeTree(_version, _deleted) ORDER BY the source's key";

// npos unless the column is a whole element of the sorting key.
std::size_t position_in_key(const std::string& sorting_key, const std::string& column) {
  const bool is_enclosed = sorting_key.starts_with('(') && sorting_key.ends_with(')');
  const std::string elements = fmt::format(", {}, ", is_enclosed ? sorting_key.substr(1, sorting_key.size() - 2) : sorting_key);
  return std::min(elements.find(fmt::format(", {}, ", column)), elements.find(fmt::format(", {}, ", quote_identifier(column))));
}

bool may_be_in_ttl(std::string_view engine, const std::string& column) {
  const std::size_t start = engine.find(" TTL ");
  if (start == std::string_view::npos) return false;
  const std::string_view ttl = engine.substr(start, engine.rfind(" SETTINGS ") - start);
  return ttl.find(column) != std::string_view::npos || ttl.find(quote_identifier(column)) != std::string_view::npos;
}

std::string find_layout_problem(const MirrorTable& table, std::string_view engine, const std::string& sorting_key) {
  const auto version = table.columns.find(kVersionColumn);
  if (!engine.substr(0, engine.find('(')).ends_with("ReplacingMergeTree") ||
      engine.find(fmt::format("{}, {})", kVersionColumn, kDeletedColumn)) == std::string::npos || version == table.columns.end() ||
      version->second.type != "UInt64" || table.key.empty()) {
    return fmt::format("table {} cannot hold changes", table.name);
  }
  // An expression such as toDate(at) would merge different keys, so it must not be the only use of its column.
  for (const std::string& column : table.key) {
    if (position_in_key(sorting_key, column) != std::string::npos) continue;
    return fmt::format("the sorting key of {} has {} only in an expression", table.name, column);
  }
  return "";
}

}  // namespace

MirrorTables::Definition MirrorTables::describe(const std::string& name) {
  const JsonValue rows = server_.select(fmt::format(
      "SELECT * FROM (SELECT name, type, default_kind, is_in_sorting_key, is_in_partition_key, position FROM system.columns "
      "WHERE database = {0} AND table = {1}) "
      "AS c CROSS JOIN (SELECT uuid, engine_full, sorting_key, comment FROM system.tables WHERE database = {0} AND name = {1}) AS t "
      "ORDER BY position",
      quote_literal(settings_.database), quote_literal(name)));
  if (rows.begin() == rows.end()) return nullptr;
  const JsonValue first = *rows.begin();
  auto table = std::make_shared<MirrorTable>(MirrorTable{catalog_.new_table(name)});
  table->uuid = first["uuid"].text();
  table->is_own = first["comment"].text() == kOwnTableComment;
  for (const JsonValue row : rows) {
    const std::string column(row["name"].text());
    catalog_.add_column(*table, column, row["type"].text());
    if (row["is_in_sorting_key"].text() == "1") {
      table->key.push_back(column);
    } else if (row["is_in_partition_key"].text() == "1" || may_be_in_ttl(first["engine_full"].text(), column)) {
      table->deletes_need_values = true;
    }
    if (const std::string_view kind = row["default_kind"].text(); kind.empty() || kind == "DEFAULT") table->stored.push_back(column);
  }
  std::erase_if(table->stored, [&](const std::string& column) { return table->is_sinks_column(column); });
  const std::string sorting_key(first["sorting_key"].text());
  std::ranges::sort(table->key, {}, [&](const std::string& column) { return position_in_key(sorting_key, column); });
  table->problem = find_layout_problem(*table, first["engine_full"].text(), sorting_key);
  return table;
}

MirrorTables::Definition MirrorTables::find(const std::string& name) {
  if (const auto found = cached_.find(name); found != cached_.end()) return found->second;
  return cached_.emplace(name, describe(name)).first->second;
}

MirrorTables::Definition MirrorTables::get(const std::string& name) {
  Definition table = find(name);
  if (!table) {
    throw TransientError("clickhouse.table", fmt::format("table {} does not exist", server_.qualify(name)),
                         {.hint = "create it, or set create_tables"});
  }
  if (!table->problem.empty()) throw TransientError("clickhouse.table", table->problem, {.hint = kMirrorLayout});
  return table;
}

void MirrorTables::change(const std::string& statement) {
  forget();
  server_.change_table(statement);
}

void MirrorTables::create(const mirror::Table& table) {
  if (table.columns.empty()) {
    throw TransientError("clickhouse.table", fmt::format("table {} does not exist, and the events do not describe its columns", table.name),
                         {.hint = "create it, or send events with a schema and set input_format to connect_json"});
  }
  std::string columns;
  std::vector<std::string> key;
  for (const TableColumn& column : table.columns) {
    columns += fmt::format("{} {}, ", quote_identifier(column.name), new_column_type(column));
    if (column.key) key.push_back(quote_identifier(column.name));
  }
  if (key.empty()) columns += fmt::format("{} String, ", key.emplace_back(kRowIdColumn));
  change(fmt::format(
      "CREATE TABLE IF NOT EXISTS {0} ({1}{2} UInt64, {3} UInt8) ENGINE = ReplacingMergeTree({2}, {3}) ORDER BY ({4}) COMMENT {5}",
      server_.qualify(table.name), columns, kVersionColumn, kDeletedColumn, fmt::join(key, ", "), quote_literal(kOwnTableComment)));
}

void MirrorTables::alter(const MirrorTable& table, const mirror::ColumnChange& column_change) {
  using Kind = mirror::ColumnChange::Kind;
  const auto& [kind, before, after] = column_change;
  const auto run = [&](const std::string& action) { change(fmt::format("ALTER TABLE {} {}", server_.qualify(table.name), action)); };
  const std::string new_name = quote_identifier(after.name);
  if (kind == Kind::kAdd) {
    // The existing rows have no value, even if the column is to join the key.
    if (!table.columns.contains(after.name)) run(fmt::format("ADD COLUMN {} {}", new_name, new_column_type({.type = after.type})));
    return;
  }
  const auto found = table.columns.find(before.name);
  if (found == table.columns.end() || table.is_sinks_column(before.name)) return;
  std::string action = "DROP COLUMN " + quote_identifier(before.name);
  if (kind == Kind::kRename) action = fmt::format("RENAME COLUMN {} TO {}", quote_identifier(before.name), new_name);
  if (kind == Kind::kRetype) {
    const std::string& current = found->second.type;
    const auto type = changed_column_type(current, before.type, after.type, table.is_own && settings_.follow_migrations);
    if (type == current) return;
    if (!type) {
      throw TransientError(std::string(mirror::kValuesLost), fmt::format("column {} of table {} cannot change from {} to {}", before.name,
                                                                         table.name, current, new_column_type(after)));
    }
    action = fmt::format("MODIFY COLUMN {} {}", new_name, *type);
  }
  if (std::ranges::count(table.key, before.name) > 0) {
    throw TransientError(std::string(mirror::kValuesLost),
                         fmt::format("the source has changed column {}, which is in the sorting key of table {}", before.name, table.name));
  }
  run(action);
}

}  // namespace sluice::clickhouse_sink
