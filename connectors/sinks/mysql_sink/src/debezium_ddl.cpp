// SPDX-License-Identifier: Apache-2.0
#include "debezium_ddl.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "schema_plan.hpp"
#include "table_state.hpp"

namespace sluice::mysql_sink {
namespace {

// A field that a transform has added has no source type, and becomes text.
std::vector<sql::TrackedColumn> columns_of_fields(const std::vector<std::string_view>& names, const RowChange& change) {
  const std::vector<ColumnDescription> described = describe_columns(change.source_columns);
  std::vector<sql::TrackedColumn> columns;
  for (const std::string_view name : names) {
    const auto found = std::ranges::find(described, name, &ColumnDescription::name);
    const ColumnDescription source = found != described.end() ? *found : ColumnDescription{};
    columns.push_back({.name = std::string(name),
                       .type = source.native_type,
                       .modifier = source.native_modifier,
                       .key = !change.match_whole_row && std::ranges::count(change.match, name, &Field::name) > 0,
                       .base_type = source.base_type,
                       .base_modifier = source.base_modifier});
  }
  return columns;
}

}  // namespace

bool DebeziumDdl::exists(const std::string& table) {
  if (existing_.contains(table)) return true;
  writer_.check_name(table);
  return TableState::read(sql_, table) && existing_.insert(table).second;
}

void DebeziumDdl::adapt(const std::string& table, const RowChange& change) {
  const Table* const present = exists(table) ? &writer_.table(table) : nullptr;
  if (present != nullptr && settings_.ignore_unknown_fields) return;
  std::vector<std::string_view> missing;
  for (const Field& field : change.values.empty() ? change.match : change.values) {
    if (present == nullptr || present->find(field.name) == nullptr) missing.push_back(field.name);
  }
  if (missing.empty()) return;
  const std::string_view collation = writer_.exact_collation();
  const std::string columns = column_list(columns_of_fields(missing, change), collation, {.native_types = settings_.native_types});
  std::string key;
  for (const Field& field : change.match) sql::append_item(key, quote_name(field.name));
  const std::string statement = present != nullptr ? fmt::format("ALTER TABLE {} ADD COLUMN ({})", quote_name(table), columns)
                                                   : fmt::format("CREATE TABLE IF NOT EXISTS {} {} COLLATE={}", quote_name(table),
                                                                 table_definition(columns, change.match_whole_row ? "" : key), collation);
  writer_.discard();
  writer_.forget();
  sql_.query("ROLLBACK");
  sql_.query(statement);
  existing_.insert(table);
  throw sql::RepeatTransaction("mysql.setup",
                               fmt::format("table {} was created or altered, so the batch is written again", quote_name(table)));
}

}  // namespace sluice::mysql_sink
