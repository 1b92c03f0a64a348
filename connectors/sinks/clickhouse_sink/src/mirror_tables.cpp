// SPDX-License-Identifier: Apache-2.0
#include "mirror_tables.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "bytes_text.hpp"
#include "column_ddl.hpp"
#include "enum_labels.hpp"
#include "owners_additions.hpp"
#include "versions_table.hpp"

namespace sluice::clickhouse_sink {
namespace {

constexpr std::string_view kOwnTableComment = "Created by Sluice";
constexpr const char* kMirrorLayout =
    "add the columns _version UInt64 and _deleted UInt8, and use ENGINE = ReplacingMergeTree(_version, _deleted) ORDER BY the source's key";

// An expression such as toDate(at) would merge different keys, so it does not count.
std::vector<std::string> whole_columns(std::string_view sorting_key, const std::vector<std::string>& columns) {
  const bool is_enclosed = sorting_key.starts_with('(') && find_outer(sorting_key, " ") == std::string_view::npos;
  std::vector<std::string> key;
  for (std::string_view element : is_enclosed ? arguments_of(sorting_key) : split_list(sorting_key)) {
    const std::string name = element.starts_with('`') ? take_element_name(element) : std::string(std::exchange(element, {}));
    if (element.empty() && std::ranges::count(columns, name) > 0) key.push_back(name);
  }
  return key;
}

bool may_be_in_ttl(std::string_view ttl, const std::string& column) {
  return ttl.find(column) != std::string_view::npos || ttl.find(quote_identifier(column)) != std::string_view::npos;
}

std::string find_layout_problem(const MirrorTable& table, const std::vector<std::string>& sorted) {
  const std::string_view engine = table.engine;
  if (engine.starts_with("Distributed("))
    return fmt::format("table {} cannot hold changes, because a mirror supports neither Distributed tables nor ON CLUSTER", table.name);
  const auto version = table.columns.find(kVersionColumn);
  if (!engine.substr(0, engine.find('(')).ends_with("ReplacingMergeTree") ||
      engine.find(fmt::format("{}, {})", kVersionColumn, kDeletedColumn)) == std::string::npos || version == table.columns.end() ||
      version->second.type != "UInt64" || sorted.empty()) {
    return fmt::format("table {} cannot hold changes", table.name);
  }
  for (const std::string& column : sorted) {
    if (column == kVersionColumn || column == kDeletedColumn)
      return fmt::format("the sorting key of {} has {}, so no version would replace another", table.name, column);
    if (std::ranges::count(table.key, column) > 0 || (table.may_have_longer_key && !table.key.empty())) continue;
    return fmt::format("the sorting key of {} has {} only in an expression", table.name, column);
  }
  return "";
}

// The server parses the values for any other type that the owner has chosen.
bool is_decoded(const MirrorTable& table, const Column& column, const TableColumn& source) {
  using enum TypeKind;
  if (column.stored.kind == kList) return source.type.kind == kList || source.type.kind == kOther;
  if (column.stored.kind == kString && source.type.kind == kUuid) return is_sinks_comment(column.comment);
  if (column.stored.kind == kString) return source.type.kind == kTime && table.is_native;
  if (column.stored.kind == kOther) return !column.stored.names.empty() && is_sinks_comment(column.comment);
  if (!column.has_usual_type || is_nested(column.stored)) return false;
  TableColumn plain = source;
  plain.type.is_unsigned = false;
  const Type chosen = stored_type(plain, /*native=*/true);
  return column.stored == chosen || ((table.is_own || is_sinks_comment(column.comment)) && chosen.kind != kString);
}

}  // namespace

MirrorTables::Definition MirrorTables::describe(const std::string& name) {
  if (const auto known = storing_tables_.find(name); known != storing_tables_.end()) {
    if (Definition table = describe(name, known->second); table && table->problem.empty()) return table;
    storing_tables_.erase(known);
  }
  const std::optional<std::string> storing = find_storing_table(server_, settings_, name);
  return storing ? describe(name, storing_tables_[name] = *storing) : nullptr;
}

MirrorTables::Definition MirrorTables::describe(const std::string& name, const std::string& storing_table) {
  const JsonValue rows = server_.select(fmt::format(
      "SELECT * FROM (SELECT name, type, default_kind AS default_type, default_expression, comment, is_in_sorting_key, "
      "is_in_partition_key, position FROM system.columns WHERE database = {0} AND table = {1}) AS c CROSS JOIN "
      "(SELECT uuid, engine_full, sorting_key, comment AS table_comment FROM system.tables WHERE database = {0} AND name = {1}) AS t "
      "ORDER BY position",
      quote_literal(settings_.database), quote_literal(storing_table)));
  if (rows.begin() == rows.end()) return nullptr;
  const JsonValue first = *rows.begin();
  auto table = std::make_shared<MirrorTable>(MirrorTable{catalog_.new_table(name, storing_table)});
  table->uuid = first["uuid"].text();
  table->engine = first["engine_full"].text();
  table->is_own = first["table_comment"].text() == kOwnTableComment;
  table->may_have_longer_key = settings_.native_types;
  const std::string_view ttl = engine_clause(table->engine, " TTL ");
  std::vector<std::string> sorted;
  for (const JsonValue row : rows) {
    const std::string column(row["name"].text());
    catalog_.add_column(*table, row);
    if (row["is_in_sorting_key"].text() == "1" || row["is_in_partition_key"].text() == "1") table->in_keys.insert(column);
    if (row["is_in_sorting_key"].text() == "1") {
      sorted.push_back(column);
      // The owner has copied the sink's definition, and changed its sorting key.
      if (row["comment"].text().starts_with(kValueComment)) table->is_own = false;
    } else if (row["is_in_partition_key"].text() == "1" || may_be_in_ttl(ttl, column)) {
      table->deletes_need_values = true;
    }
    if (!table->columns.at(column).is_computed) table->stored.push_back(column);
  }
  table->key = whole_columns(first["sorting_key"].text(), sorted);
  table->sorted_count = sorted.size();
  std::erase_if(table->stored, [&](const std::string& column) { return table->is_sinks_column(column); });
  table->problem = find_layout_problem(*table, sorted);
  table->conversion = insert_conversion(*table);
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

MirrorTables::Definition MirrorTables::get(const std::string& name, const mirror::Table& source) {
  if (!source.native_types) return get(name);
  if (const auto found = by_source_.find(source.name); found != by_source_.end() && found->second->shown == name) return found->second;
  auto table = std::make_shared<MirrorTable>(*get(name));
  for (const TableColumn& described : source.columns) {
    const auto found = table->columns.find(described.name);
    if (found != table->columns.end()) found->second.stored = parse_stored_type(found->second.type, described.type);
  }
  table->conversion = insert_conversion(*table);
  return by_source_[source.name] = table;
}

std::vector<mirror::StoredColumn> MirrorTables::stored_columns(const std::string& name, const mirror::Table& source) {
  std::vector<mirror::StoredColumn> stored;
  if (const Definition found = find(name); !found || !found->problem.empty()) return stored;
  const Definition table = get(name, source);
  const bool decodes = settings_.native_types || source.native_types || table->is_native;
  for (const TableColumn& described : source.columns) {
    const auto found = table->columns.find(described.name);
    if (found == table->columns.end()) continue;
    const bool has_originals = table->columns.contains(values::original_column(described.name));
    // The originals outlast a change of the setting or of the column's type.
    const bool keeps_originals = has_originals && found->second.has_usual_type;
    if (!keeps_originals && !(decodes && is_decoded(*table, found->second, described))) continue;
    const bool has_all_years = has_dates(found->second.stored) && server_.stores_all_years();
    stored.push_back({.name = described.name,
                      .storage = storage_of(found->second.stored, described.type, {.has_all_years = has_all_years}),
                      .has_originals = has_originals,
                      .must_fit = described.key});
  }
  return stored;
}

void MirrorTables::change(const std::string& statement) {
  forget();
  server_.change_table(statement);
}

void MirrorTables::create(const mirror::Table& table, const MirrorTable* replaced) {
  if (table.columns.empty()) {
    throw TransientError("clickhouse.table", fmt::format("table {} does not exist, and the events do not describe its columns", table.name),
                         {.hint = "create it, or send events with a schema and set input_format to connect_json"});
  }
  TableParts parts = table_parts(table.columns, table.native_types);
  if (parts.key.empty()) parts.columns.push_back(parts.key.emplace_back(kRowIdColumn) + " String");
  parts.columns.push_back(fmt::format("{} UInt64, {} UInt8", kVersionColumn, kDeletedColumn));
  for (const std::string_view setting : split_list(replaced != nullptr ? engine_clause(replaced->engine, " SETTINGS ") : "")) {
    if (!setting.starts_with("allow_nullable_key ")) parts.settings.emplace_back(setting);
  }
  const std::string engine = server_.engine(fmt::format("ReplacingMergeTree({}, {})", kVersionColumn, kDeletedColumn));
  const std::string storing =
      table.staging_for.empty() ? free_storing_name(server_, settings_, table.name, settings_.row_views) : table.name;
  change(create_statement(server_.qualify(storing), parts, engine, kOwnTableComment));
  if (replaced != nullptr) copy_additions(*replaced, table);
}

void MirrorTables::copy_additions(const MirrorTable& from, const mirror::Table& to) {
  std::string definition;
  for (const JsonValue row : server_.select(fmt::format("SELECT create_table_query FROM system.tables WHERE database = {} AND name = {}",
                                                        quote_literal(settings_.database), quote_literal(from.name))))
    definition = row["create_table_query"].text();
  OwnersAdditions additions = find_owners_additions(from, definition, *get(to.name), to);
  for (const std::string& action : additions.actions) {
    try {
      change(fmt::format("ALTER TABLE {} {}", server_.qualify(to.name), action));
    } catch (const TransientError&) {
      additions.lost.push_back(action);
    }
  }
  if (additions.lost.empty()) return;
  context_.raise_condition(
      {.code = "clickhouse.definition_lost",
       .subject = from.shown,
       .text = fmt::format("table {} gets a new definition, which lacks these additions: {}", from.name, fmt::join(additions.lost, "; ")),
       .hint = "After the reload, adapt them to the new columns and add them again."});
  context_.sync_conditions();
}

void MirrorTables::alter(const MirrorTable& table, const mirror::ColumnChange& column_change, bool native,
                         const std::function<void()>& before_removal) {
  using Kind = mirror::ColumnChange::Kind;
  const auto& [kind, before, after] = column_change;
  const auto run = [&](const std::string& action) { change(fmt::format("ALTER TABLE {} {}", server_.qualify(table.name), action)); };
  const std::string new_name = quote_identifier(after.name);
  if (kind == Kind::kAdd) {
    // The existing rows have no value, even if the column is to join the key.
    if (settings_.create_tables && !table.columns.contains(after.name)) run(add_column_actions(after.name, after.type, native));
    return;
  }
  const auto found = table.columns.find(before.name);
  if (found == table.columns.end() || table.is_sinks_column(before.name)) return;
  if (kind == Kind::kRetype && only_gains_labels(before.type, after.type)) {
    const auto steps =
        relabelling_actions(found->second, after, table.in_keys.contains(after.name), table.is_own && settings_.follow_migrations);
    if (!steps) {
      throw TransientError(
          std::string(mirror::kValuesLost),
          fmt::format("the labels of column {} need new numbers, but it is in the key of table {}", after.name, table.name));
    }
    for (const std::string& step : *steps) run(step);
    return;
  }
  std::string action = "DROP COLUMN " + quote_identifier(before.name);
  if (kind == Kind::kRename) action = fmt::format("RENAME COLUMN {} TO {}", quote_identifier(before.name), new_name);
  if (kind == Kind::kRetype) {
    const std::string& current = found->second.type;
    const auto type = changed_column_type(current, before, after, table.is_own && settings_.follow_migrations, native);
    if (type == current) return;
    // The text of a rounded or replaced value would be wrong.
    if (!type || (bare_type(*type) == "String" && table.columns.contains(values::original_column(before.name)))) {
      throw TransientError(std::string(mirror::kValuesLost),
                           fmt::format("column {} of table {} cannot change from {} to {}", before.name, table.name, current,
                                       spell_type(stored_type(after, native), !after.key)));
    }
    action = fmt::format("MODIFY COLUMN {} {}", new_name, *type);
  }
  if (std::ranges::count(table.key, before.name) > 0) {
    throw TransientError(std::string(mirror::kValuesLost),
                         fmt::format("the source has changed column {}, which is in the sorting key of table {}", before.name, table.name));
  }
  if (kind != Kind::kRetype) before_removal();
  run(action);
}

}  // namespace sluice::clickhouse_sink
