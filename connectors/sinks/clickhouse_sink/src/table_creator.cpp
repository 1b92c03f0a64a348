// SPDX-License-Identifier: Apache-2.0
#include "table_creator.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "column_ddl.hpp"
#include "type_map.hpp"

namespace sluice::clickhouse_sink {
namespace {

constexpr std::size_t kKnownTablesMax = 4096;
constexpr std::size_t kCreatedColumnsMax = 1000;
constexpr std::chrono::seconds kKnownTableLifetime{10};
// It differs from a mirror's comment, because a mirror may replace its own tables.
constexpr std::string_view kRowTableComment = "Created by Sluice for inserts";
// The topic follows. A table with the shorter comment belongs to the topic of its own name.
constexpr std::string_view kTopicTableComment = "Created by Sluice for inserts from ";

std::string_view commented_topic(std::string_view table, std::string_view comment) {
  if (comment == kRowTableComment) return table;
  return comment.starts_with(kTopicTableComment) ? comment.substr(kTopicTableComment.size()) : std::string_view();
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

void check_new_column(std::string_view name, std::size_t position) {
  if (name.empty() || name.size() > 255 || std::ranges::any_of(name, [](char c) { return static_cast<unsigned char>(c) < ' '; })) {
    throw RecordError("clickhouse.rejected", fmt::format("the field \"{}\" cannot name a column", name.substr(0, 255)),
                      {.hint = "use 1 to 255 bytes without control characters"});
  }
  if (position >= kCreatedColumnsMax) {
    throw RecordError("clickhouse.rejected", fmt::format("the field {} would give its table more than {} columns", name, position),
                      {.hint = "remove fields with a transform, or add the column yourself"});
  }
}

// Empty unless the row has a value for every key column.
std::vector<std::string> described_key(const TableSchema* schema, JsonValue row, bool native) {
  std::vector<std::string> key;
  if (schema == nullptr) return key;
  for (const TableColumn& column : schema->columns) {
    if (!column.key) continue;
    if (!row[column.name].exists()) return {};
    key.push_back(column.name);
  }
  return native ? key_names(schema->columns) : key;
}

}  // namespace

const Type* described_type(const TableSchema* schema, std::string_view field) {
  const TableColumn* const column = schema != nullptr ? schema->find(field) : nullptr;
  return column != nullptr && column->type.kind != TypeKind::kUnknown ? &column->type : nullptr;
}

TableCreator::KnownTable& TableCreator::find(const std::string& table) {
  const auto found = tables_.find(table);
  const bool is_fresh = found != tables_.end() && found->second.read_at + kKnownTableLifetime > std::chrono::steady_clock::now();
  return is_fresh ? found->second : read(table);
}

TableCreator::KnownTable& TableCreator::read(const std::string& table) {
  if (tables_.size() >= kKnownTablesMax) tables_.clear();
  has_read_ = true;
  KnownTable known{.read_at = std::chrono::steady_clock::now()};
  const JsonValue rows = server_.select(
      fmt::format("SELECT * FROM (SELECT name, type, comment, is_in_sorting_key FROM system.columns WHERE database = {0} AND table = {1}) "
                  "AS c CROSS JOIN (SELECT comment AS table_comment FROM system.tables WHERE database = {0} AND name = {1}) AS t",
                  quote_literal(settings_.database), quote_literal(table)));
  if (rows.begin() != rows.end()) known.topic = commented_topic(table, (*rows.begin())["table_comment"].text());
  for (const JsonValue row : rows) known.is_native = known.is_native || is_sinks_comment(row["comment"].text());
  for (const JsonValue row : rows) {
    const std::string name(row["name"].text());
    const std::string_view type = row["type"].text();
    const Type stored = parse_stored_type(type, commented_type(row["comment"].text()));
    const bool is_owners_nested = settings_.native_types && is_nested(stored);
    const bool is_own = known.is_native ? is_sinks_comment(row["comment"].text()) : !known.topic.empty() && !is_owners_nested;
    known.columns[name].found = {.name = name,
                                 .type = stored,
                                 .not_null = known.is_native && !is_nullable(type),
                                 .is_fixed = !is_own || row["is_in_sorting_key"].text() == "1",
                                 .native = std::string(type)};
  }
  return tables_[table] = std::move(known);
}

void TableCreator::create_if_missing(const std::string& table, std::string_view topic, const TableSchema* schema, JsonValue row) {
  if (!find(table).columns.empty()) return;
  tables_.erase(table);
  const std::vector<std::string> key = described_key(schema, row, settings_.native_types);
  std::vector<TableColumn> columns;
  for (const JsonValue field : row) {
    if (std::ranges::count(columns, field.key(), &TableColumn::name) > 0) continue;
    check_new_column(field.key(), columns.size());
    const TableColumn* const described = schema != nullptr ? schema->find(field.key()) : nullptr;
    columns.push_back({.name = std::string(field.key()),
                       .type = type_for_field(schema, field),
                       .key = std::ranges::count(key, field.key()) > 0,
                       .not_null = described != nullptr && described->not_null});
  }
  if (columns.empty()) throw RecordError("clickhouse.rejected", "cannot create the table " + table + " from a record without fields");
  TableParts parts = table_parts(columns, settings_.native_types);
  // The description orders the key, and the row orders the columns.
  parts.key.resize(key.size());
  std::ranges::transform(key, parts.key.begin(), quote_identifier);
  if (!settings_.id_column.empty()) {
    parts.columns.push_back(quote_identifier(settings_.id_column) + " String");
    if (key.empty()) parts.key.push_back(quote_identifier(settings_.id_column));
  }
  if (parts.key.empty()) parts.settings.emplace_back("non_replicated_deduplication_window = 100");
  const std::string engine = server_.engine(parts.key.empty() ? "MergeTree" : "ReplacingMergeTree");
  const std::string comment = topic == table ? std::string(kRowTableComment) : fmt::format("{}{}", kTopicTableComment, topic);
  server_.change_table(create_statement(server_.qualify(table), parts, engine, comment));
}

const std::string& TableCreator::claim(const std::string& table, std::string_view topic, const TableSchema* schema, JsonValue row) {
  create_if_missing(table, topic, schema, row);
  // Another worker may have created it first.
  return find(table).topic;
}

// They count as not null, because only a null in a row relaxes a column.
std::vector<mirror::PlanColumn> TableCreator::unchecked_fields(const KnownTable& table, const TableSchema* schema, JsonValue row) const {
  std::vector<mirror::PlanColumn> wanted;
  for (const JsonValue field : row) {
    const auto want = [&](const Type& type) { wanted.push_back({.name = std::string(field.key()), .type = type, .not_null = true}); };
    const auto known = table.columns.find(field.key());
    if (known == table.columns.end()) {
      if (!settings_.ignore_unknown_fields) want(type_for_field(schema, field));
      continue;
    }
    const KnownColumn& column = known->second;
    if (column.found.is_fixed) continue;
    if (const Type* const described = described_type(schema, field.key())) {
      if (*described != column.checked) want(*described);
    } else if (has_fraction(field) && bare_type(column.found.native) == "Int64") {
      want({.kind = TypeKind::kDecimal, .precision = 38, .scale = table.is_native ? kOpenDecimalScale : 18});  // holds every Int64
    }
  }
  return wanted;
}

std::vector<std::string> TableCreator::plan_actions(const KnownTable& table, const TableSchema* schema,
                                                    std::span<const mirror::PlanColumn> wanted) {
  using Kind = mirror::ColumnStep::Kind;
  const bool native = table.is_native;
  // A file's description comes from its values, but a database declares its types.
  const bool to_text = !native || (schema != nullptr && schema->has_database_text);
  const auto widen = [native, to_text](const mirror::PlanColumn& has, const mirror::PlanColumn& needs) {
    return needs.type.kind == TypeKind::kUnknown ? has.type
                                                 : common_stored_type(has.type, stored_type({.type = needs.type}, native), native, to_text);
  };
  mirror::FoundTable found;
  for (const auto& entry : table.columns) found.columns.push_back(entry.second.found);
  std::size_t count = found.columns.size();
  std::vector<std::string> actions;
  for (const mirror::ColumnStep& step : mirror::plan({}, wanted, found, {.widen = widen}).steps) {
    if (step.kind == Kind::kAdd) {
      check_new_column(step.name, count++);
      actions.push_back(add_column_actions(step.name, step.type, native));
    } else if (step.kind == Kind::kRetype) {
      actions.push_back("MODIFY COLUMN " + column_definition({.name = step.name, .type = step.type}, !step.found->not_null, native));
    } else {
      actions.push_back(relax_action(step.name, step.found->native));
    }
  }
  return actions;
}

void TableCreator::provide(const std::string& table, const TableSchema* schema, std::span<const mirror::PlanColumn> wanted) {
  KnownTable& known = find(table);
  if (plan_actions(known, schema, wanted).empty()) {
    for (const mirror::PlanColumn& column : wanted) known.columns.at(column.name).checked = column.type;
    return;
  }
  // A plan for an old definition could undo another worker's change.
  const std::vector<std::string> actions = plan_actions(read(table), schema, wanted);
  tables_.erase(table);
  if (!actions.empty()) server_.change_table(fmt::format("ALTER TABLE {} {}", server_.qualify(table), fmt::join(actions, ", ")));
}

bool TableCreator::prepare(const std::string& table, const TableSchema* schema, JsonValue row) {
  create_if_missing(table, /*topic=*/table, schema, row);
  // Another worker may have created the table with other columns.
  if (const auto wanted = unchecked_fields(find(table), schema, row); !wanted.empty()) provide(table, schema, wanted);
  return std::exchange(has_read_, false);
}

}  // namespace sluice::clickhouse_sink
