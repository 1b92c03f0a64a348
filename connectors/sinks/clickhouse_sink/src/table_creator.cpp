// SPDX-License-Identifier: Apache-2.0
#include "table_creator.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <vector>

#include "type_map.hpp"

namespace sluice::clickhouse_sink {
namespace {

constexpr std::size_t kKnownTablesMax = 4096;
constexpr std::size_t kCreatedColumnsMax = 1000;
constexpr std::chrono::seconds kKnownTableLifetime{10};
// It differs from a mirror's comment, because a mirror may replace its own tables.
constexpr std::string_view kRowTableComment = "Created by Sluice for inserts";
// It holds every Int64.
constexpr std::string_view kFractionType = "Nullable(Decimal(38, 18))";

const Type* described_type(const TableSchema* schema, std::string_view field) {
  const TableColumn* const column = schema != nullptr ? schema->find(field) : nullptr;
  return column != nullptr && column->type.kind != TypeKind::kUnknown ? &column->type : nullptr;
}

bool has_fraction(JsonValue value) {
  return value.kind() == JsonKind::kNumber && value.text().find_first_of(".eE") != std::string_view::npos;
}

Type type_for_field(const TableSchema* schema, JsonValue field) {
  if (const Type* const described = described_type(schema, field.key())) return *described;
  if (field.kind() == JsonKind::kBool) return {.kind = TypeKind::kBool};
  if (has_fraction(field)) return {.kind = TypeKind::kDouble};
  return {.kind = field.kind() == JsonKind::kNumber && field.as_int64() ? TypeKind::kInt64 : TypeKind::kString};
}

std::string column_definition(const TableSchema* schema, JsonValue field, bool is_key, std::size_t position) {
  const std::string_view name = field.key();
  if (name.empty() || name.size() > 255 || std::ranges::any_of(name, [](char c) { return static_cast<unsigned char>(c) < ' '; })) {
    throw RecordError("clickhouse.rejected", fmt::format("the field \"{}\" cannot name a column", name.substr(0, 255)),
                      {.hint = "use 1 to 255 bytes without control characters"});
  }
  if (position >= kCreatedColumnsMax) {
    throw RecordError("clickhouse.rejected", fmt::format("the field {} would give its table more than {} columns", name, position),
                      {.hint = "remove fields with a transform, or add the column yourself"});
  }
  return fmt::format("{} {}", quote_identifier(name), new_column_type({.type = type_for_field(schema, field), .key = is_key}));
}

// Empty unless the row has a value for every key column.
std::vector<std::string> described_key(const TableSchema* schema, JsonValue row) {
  std::vector<std::string> key;
  if (schema == nullptr) return key;
  for (const TableColumn& column : schema->columns) {
    if (!column.key) continue;
    if (!row[column.name].exists()) return {};
    key.push_back(quote_identifier(column.name));
  }
  return key;
}

}  // namespace

TableCreator::KnownTable& TableCreator::find(const std::string& table) {
  const auto now = std::chrono::steady_clock::now();
  const auto found = tables_.find(table);
  if (found != tables_.end() && found->second.read_at + kKnownTableLifetime > now) return found->second;
  if (tables_.size() >= kKnownTablesMax) tables_.clear();
  KnownTable known{.read_at = now};
  const JsonValue rows =
      server_.select(fmt::format("SELECT * FROM (SELECT name, type, is_in_sorting_key FROM system.columns WHERE database = {0} AND table = "
                                 "{1}) AS c CROSS JOIN (SELECT comment FROM system.tables WHERE database = {0} AND name = {1}) AS t",
                                 quote_literal(settings_.database), quote_literal(table)));
  for (const JsonValue row : rows) {
    known.columns[std::string(row["name"].text())] = {
        .type = std::string(row["type"].text()),
        .may_widen = row["comment"].text() == kRowTableComment && row["is_in_sorting_key"].text() != "1"};
  }
  return tables_[table] = std::move(known);
}

void TableCreator::create(const std::string& table, const TableSchema* schema, JsonValue row) {
  std::vector<std::string> key = described_key(schema, row);
  std::vector<std::string> columns;
  std::set<std::string_view> names;
  for (const JsonValue field : row) {
    const bool is_key = std::ranges::count(key, quote_identifier(field.key())) > 0;
    if (names.insert(field.key()).second) columns.push_back(column_definition(schema, field, is_key, columns.size()));
  }
  if (columns.empty()) throw RecordError("clickhouse.rejected", "cannot create the table " + table + " from a record without fields");
  if (!settings_.id_column.empty()) {
    columns.push_back(quote_identifier(settings_.id_column) + " String");
    if (key.empty()) key.push_back(quote_identifier(settings_.id_column));
  }
  const std::string engine = key.empty() ? "MergeTree ORDER BY tuple() SETTINGS non_replicated_deduplication_window = 100"
                                         : fmt::format("ReplacingMergeTree ORDER BY ({})", fmt::join(key, ", "));
  server_.change_table(fmt::format("CREATE TABLE IF NOT EXISTS {} ({}) ENGINE = {} COMMENT {}", server_.qualify(table),
                                   fmt::join(columns, ", "), engine, quote_literal(kRowTableComment)));
}

std::string TableCreator::changes_for(KnownTable& table, const TableSchema* schema, JsonValue row) const {
  std::vector<std::string> changes;
  for (const JsonValue field : row) {
    const auto found = table.columns.find(field.key());
    if (found == table.columns.end()) {
      if (settings_.ignore_unknown_fields) continue;
      changes.push_back("ADD COLUMN IF NOT EXISTS " + column_definition(schema, field, false, table.columns.size() + changes.size()));
      continue;
    }
    KnownColumn& column = found->second;
    if (!column.may_widen) continue;
    const Type* const described = described_type(schema, field.key());
    if (described != nullptr ? *described == column.checked : !has_fraction(field) || bare_type(column.type) != "Int64") continue;
    const std::string type = described != nullptr ? common_column_type(column.type, *described) : std::string(kFractionType);
    if (type != column.type) {
      changes.push_back(fmt::format("MODIFY COLUMN {} {}", quote_identifier(field.key()), type));
    } else if (described != nullptr) {
      column.checked = *described;
    }
  }
  return fmt::to_string(fmt::join(changes, ", "));
}

bool TableCreator::prepare(const std::string& table, const Record& record, JsonValue row) {
  const TableSchema* const schema = settings_.text_field.empty() ? schemas_.read(record) : nullptr;
  const bool is_missing = find(table).columns.empty();
  if (is_missing) {
    tables_.erase(table);
    create(table, schema, row);
  }
  // Another worker may have created the table with other columns.
  const std::string changes = changes_for(find(table), schema, row);
  if (changes.empty()) return is_missing;
  tables_.erase(table);
  server_.change_table(fmt::format("ALTER TABLE {} {}", server_.qualify(table), changes));
  return true;
}

}  // namespace sluice::clickhouse_sink
