// SPDX-License-Identifier: Apache-2.0
#include "table_creator.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include <sluice/values/numbers.hpp>

#include "column_ddl.hpp"
#include "connectors/lib/cdc/described_payload.hpp"
#include "type_map.hpp"
#include "versions_table.hpp"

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

// Only a table with native types can keep the original of a value that does not fit a time or a decimal.
values::Inference inference_for(const Settings& settings, bool native) {
  const values::Inference wanted = settings.field_inference();
  const bool is_typed = wanted.finds_times && native;
  return {.finds_times = is_typed,
          .skips_nulls = wanted.skips_nulls && !settings.ignore_unknown_fields,  // which would never add the column later
          .large_integer = is_typed ? TypeKind::kDecimal : TypeKind::kString,
          .fraction = is_typed ? TypeKind::kDecimal : TypeKind::kDouble,
          .nested = TypeKind::kString};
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

Type TableCreator::column_type(const TableSchema* schema, JsonValue field, bool native) const {
  if (const Type* const declared = declared_type(schema, field.key())) return *declared;
  Type type = values::infer_type(field, inference_for(settings_, native));
  // A double is better than a decimal that would round the number.
  if (type.kind == TypeKind::kDecimal && !fits_open_decimal(field.text()) && values::parse_double(field.text()))
    type.kind = TypeKind::kDouble;
  return type;
}

TableCreator::KnownTable& TableCreator::find(const std::string& table) {
  const auto found = tables_.find(table);
  const bool is_fresh = found != tables_.end() && found->second.read_at + kKnownTableLifetime > std::chrono::steady_clock::now();
  return is_fresh ? found->second : read(table);
}

TableCreator::KnownTable& TableCreator::read(const std::string& table) {
  if (tables_.size() >= kKnownTablesMax) tables_.clear();
  has_read_ = true;
  const std::optional<std::string> storing = find_storing_table(server_, settings_, table);
  KnownTable known{.name = storing.value_or(table), .read_at = std::chrono::steady_clock::now()};
  if (!storing) return tables_[table] = std::move(known);
  const JsonValue rows = server_.select(
      fmt::format("SELECT * FROM (SELECT name, type, comment, is_in_sorting_key FROM system.columns WHERE database = {0} AND table = {1}) "
                  "AS c CROSS JOIN (SELECT engine, comment AS table_comment FROM system.tables WHERE database = {0} AND name = {1}) AS t",
                  quote_literal(settings_.database), quote_literal(known.name)));
  if (rows.begin() != rows.end()) known.topic = commented_topic(table, (*rows.begin())["table_comment"].text());
  for (const JsonValue row : rows) known.is_native = known.is_native || is_sinks_comment(row["comment"].text());
  for (const JsonValue row : rows) {
    const std::string name(row["name"].text());
    const std::string_view type = row["type"].text();
    const Type stored = parse_stored_type(type, commented_type(row["comment"].text()));
    const bool is_owners_nested = settings_.native_types && is_nested(stored);
    const bool is_own = known.is_native ? is_sinks_comment(row["comment"].text()) : !known.topic.empty() && !is_owners_nested;
    if (!known.topic.empty() && row["is_in_sorting_key"].text() == "1" && row["engine"].text().ends_with("ReplacingMergeTree"))
      known.key.push_back(name);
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
    const bool is_key = std::ranges::count(key, field.key()) > 0;
    Type type = column_type(schema, field, settings_.native_types);
    if (type.kind == TypeKind::kUnknown && !is_key) continue;
    check_new_column(field.key(), columns.size());
    const TableColumn* const described = schema != nullptr ? schema->find(field.key()) : nullptr;
    columns.push_back({.name = std::string(field.key()),
                       .type = std::move(type),
                       .key = is_key,
                       .not_null = described != nullptr && described->not_null});
  }
  if (columns.empty()) throw RecordError("clickhouse.rejected", "cannot create the table " + table + " from a record without values");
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
  const std::string storing = free_storing_name(server_, settings_, table, /*with_view=*/settings_.row_views && !key.empty());
  server_.change_table(create_statement(server_.qualify(storing), parts, engine, comment));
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
      const Type type = settings_.ignore_unknown_fields ? Type() : column_type(schema, field, table.is_native);
      if (type.kind != TypeKind::kUnknown) want(type);
      continue;
    }
    const KnownColumn& column = known->second;
    if (column.found.is_fixed) continue;
    if (const Type* const described = declared_type(schema, field.key())) {
      if (*described != column.checked) want(*described);
      continue;
    }
    const TypeKind has = column.found.type.kind;
    if (has != TypeKind::kInt64 && has != TypeKind::kDate) continue;
    const values::Inference rule = inference_for(settings_, table.is_native);
    const Type inferred = values::infer_type(field, rule);
    if (has == TypeKind::kDate) {
      if (inferred.kind == TypeKind::kTimestamp || inferred.kind == TypeKind::kTimestampTz) want(inferred);
    } else if (inferred.kind == rule.fraction && bare_type(column.found.native) == "Int64") {
      // Both types hold every Int64.
      const Type exact{.kind = TypeKind::kDecimal, .precision = 38, .scale = table.is_native ? kOpenDecimalScale : 18};
      want(inferred.kind == TypeKind::kDecimal ? inferred : exact);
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
  const std::string storing = server_.qualify(storing_table(table));
  tables_.erase(table);
  if (!actions.empty()) server_.change_table(fmt::format("ALTER TABLE {} {}", storing, fmt::join(actions, ", ")));
}

void TableCreator::check_key(const std::string& table, const TableSchema* schema, JsonValue row) {
  KnownTable& known = find(table);
  const auto has_value = [&](const std::string& column) {
    return column == settings_.id_column || (row[column].exists() && !row[column].is_null());
  };
  // All such rows would replace each other.
  if (!known.key.empty() && std::ranges::none_of(known.key, has_value)) {
    throw RecordError("clickhouse.rejected",
                      fmt::format("the record has no value for the key ({}) of {}", fmt::join(known.key, ", "), table),
                      {.hint = "send the key, or write such records to another table"});
  }
  if (!settings_.row_views || known.topic.empty() || schema == nullptr || std::exchange(known.is_key_checked, true)) return;
  const std::vector<std::string> key = key_names(schema->columns);
  if (key.empty() || cdc::is_envelope(row, *schema)) return;
  const std::string subject = table + " key";
  if (std::ranges::is_permutation(key, known.key)) return context_.clear_condition("clickhouse.table", subject);
  context_.set_condition({.code = "clickhouse.table",
                          .subject = subject,
                          .text = fmt::format("the source's key is ({}), but {} does not replace rows by it", fmt::join(key, ", "), table),
                          .hint = fmt::format("keep the key's fields in the records, drop {}, and send the rows again", known.name)});
}

bool TableCreator::prepare(const std::string& table, const TableSchema* schema, JsonValue row) {
  create_if_missing(table, /*topic=*/table, schema, row);
  check_key(table, schema, row);
  // Another worker may have created the table with other columns.
  if (const auto wanted = unchecked_fields(find(table), schema, row); !wanted.empty()) provide(table, schema, wanted);
  return std::exchange(has_read_, false);
}

}  // namespace sluice::clickhouse_sink
