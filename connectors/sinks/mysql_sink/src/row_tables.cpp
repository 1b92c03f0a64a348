// SPDX-License-Identifier: Apache-2.0
#include "row_tables.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>
#include <sluice/change/postgres_oids.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/sql/column_options.hpp"
#include "connectors/lib/sql/column_widening.hpp"
#include "schema_plan.hpp"
#include "table_state.hpp"
#include "type_map.hpp"
#include "value.hpp"

namespace sluice::mysql_sink {
namespace {

bool is_possible_name(std::string_view name) {
  constexpr std::ptrdiff_t kCharactersMax = 64;
  const auto starts_character = [](char c) { return (static_cast<unsigned char>(c) & 0xC0U) != 0x80U; };
  const auto is_beyond_bmp = [](char c) { return static_cast<unsigned char>(c) >= 0xF0U; };
  return !name.empty() && !name.ends_with(' ') && std::ranges::none_of(name, is_beyond_bmp) &&
         std::ranges::count_if(name, starts_character) <= kCharactersMax;
}

bool exceeds_decimal(const values::Number& number, int scale) {
  return number.scale() > scale || number.whole_digits() > kDecimalDigitsMax - scale;
}

Type type_of_number(std::string_view text, bool native_types) {
  const auto number = values::split_number(text, values::NumberSyntax::kSql);
  if (number && !exceeds_decimal(*number, kDecimalScaleMax)) return {.kind = TypeKind::kDecimal};
  return {.kind = native_types ? TypeKind::kDouble : TypeKind::kString};
}

Type type_of_value(JsonValue value, bool native_types) {
  switch (value.kind()) {
    case JsonKind::kBool:
      return {.kind = TypeKind::kBool};
    case JsonKind::kNumber:
      return value.as_int64() ? Type{.kind = TypeKind::kInt64} : type_of_number(value.text(), native_types);
    case JsonKind::kString:
      return {.kind = TypeKind::kString};
    case JsonKind::kArray:
    case JsonKind::kObject:
      return {.kind = TypeKind::kJson};
    default:
      return {};
  }
}

// Null if the description does not know the type. Fields usually come in the order of the description.
const Type* described_type(const TableSchema* described, std::string_view name, std::size_t position) {
  if (described == nullptr) return nullptr;
  const bool in_order = position < described->columns.size() && described->columns[position].name == name;
  const TableColumn* const column = in_order ? &described->columns[position] : described->find(name);
  return column == nullptr || column->type.kind == TypeKind::kUnknown ? nullptr : &column->type;
}

// The server would round a number or drop a time of day without an error, so the value counts as well as its description.
// Nothing if the column certainly needs no change.
std::optional<Type> needed_type(const Type& present, const Type* described, JsonValue value, bool native_types) {
  const std::string_view text = value.text();
  if (described != nullptr) {
    if (*described != present && values::common_type(present, *described) != present) return *described;
    if (native_types && !described->is_guess && described->precision != values::kOpenPrecision) return std::nullopt;
  } else if (present.kind < TypeKind::kUuid && (value.kind() != JsonKind::kNumber || present.kind == TypeKind::kBool)) {
    Type type = type_of_value(value, native_types);
    return value.is_null() || type == present ? std::nullopt : std::optional(std::move(type));
  }
  if (present.kind == TypeKind::kDate && text.find(':') != std::string_view::npos) return Type{.kind = TypeKind::kString};
  const bool is_integer = values::is_integer_kind(present.kind);
  if ((!is_integer && present.kind != TypeKind::kDecimal) || value.as_int64()) return std::nullopt;
  const auto number = values::split_number(text, values::NumberSyntax::kSql);
  if (!number) return std::nullopt;
  const int scale = is_integer || present.precision > 0 ? present.scale : kDecimalScaleMax;
  const bool overflows_integer = is_integer && value.kind() == JsonKind::kNumber && number->whole_digits() > 18;
  return exceeds_decimal(*number, scale) || overflows_integer ? std::optional(type_of_number(text, native_types)) : std::nullopt;
}

sql::TrackedColumn as_source_column(const TableColumn& column, bool has_database_text, bool is_native) {
  oid::Modified type = oid::of(is_native ? sql::with_microseconds(column.type) : column.type);
  // Outside a database's text, bytes are base64.
  if (type.type == oid::kBytea && !has_database_text && !is_native) type = {};
  // A database writes an array as its own text, which is no JSON.
  if (oid::is_array(type.type) && has_database_text && !is_native) type = {};
  if (column.type.kind == TypeKind::kDecimal && column.type.precision == values::kOpenPrecision)
    type.modifier = oid::numeric_modifier(kDecimalDigitsMax, column.type.scale);
  return {.name = column.name, .type = std::to_string(type.type), .modifier = std::to_string(type.modifier), .key = column.key};
}

// Empty for a column that takes values as they are.
std::string comment_for(const Type& type, std::string_view definition, bool has_database_text, bool is_native) {
  if (definition == kLongText || definition.starts_with("varchar")) return "";
  if (definition != "json") return sql::has_type_comment(type.kind, is_native) ? sql::type_comment(type) : "";
  const bool is_array_text = has_database_text && type.kind == TypeKind::kList && type.children.at(0).kind < TypeKind::kList;
  return is_native ? sql::type_comment(is_array_text ? type : Type{.kind = TypeKind::kJson}) : "";
}

// `definition` is the column's type.
std::string default_clause(const Connection& sql, const TableColumn& column, std::string_view definition, JsonValue value) {
  if (!value.exists()) return "";
  Column target{.name = column.name, .quoted = quote_name(column.name), .kind = column.type.kind};
  if (target.kind == TypeKind::kBool) target.kind = TypeKind::kInt16;
  if (definition.starts_with("datetime")) target.kind = TypeKind::kTimestamp;
  std::string literal;
  append_value(sql, {.has_postgres_text = true}, {.name = column.name, .value = value, .column = &target}, literal);
  if (!definition.ends_with("text") && !definition.ends_with("blob") && definition != "json") return " DEFAULT " + literal;
  // These types take only an expression. MySQL mangles the quotes and non-ASCII characters of a string inside one.
  if (target.kind == TypeKind::kBinary || value.kind() != JsonKind::kString) return fmt::format(" DEFAULT ({})", literal);
  std::string digits;
  values::append_hex(value.text(), digits);
  return fmt::format(" DEFAULT (CONVERT(UNHEX('{}') USING utf8mb4))", digits);
}

TableColumn new_column(const Field& field, const TableSchema* described, bool native_types) {
  const Type* const type = described_type(described, field.name, 0);
  return {.name = std::string(field.name), .type = type != nullptr ? *type : type_of_value(field.value, native_types)};
}

}  // namespace

std::vector<std::string> RowTables::define_columns(const std::vector<TableColumn>& columns, const TableSchema* described) const {
  const bool has_database_text = described != nullptr && described->has_database_text;
  const auto is_native = [&](const TableColumn& column) {
    return settings_.native_types && (!column.key || (column.type.kind == TypeKind::kBinary && !has_database_text));
  };
  std::vector<sql::TrackedColumn> sources;
  sources.reserve(columns.size());
  for (const TableColumn& column : columns) sources.push_back(as_source_column(column, has_database_text, is_native(column)));
  std::vector<std::string> definitions = map_types(sources, {.narrow_rows = true, .native_types = settings_.native_types});
  const sql::ColumnOptions options(column_options_, described);
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const std::string comment = comment_for(columns[i].type, definitions[i], has_database_text, is_native(columns[i]));
    const std::string fallback = default_clause(sql_, columns[i], definitions[i], options.find(columns[i].name, "default"));
    definitions[i] = quote_name(columns[i].name) + ' ' + define_type(definitions[i], columns[i].key, writer_.exact_collation()) + fallback;
    if (!comment.empty()) definitions[i] += " COMMENT " + sql_.literal(comment);
  }
  return definitions;
}

std::string RowTables::column_name(std::string_view field) {
  return is_possible_name(field) ? std::string(field) : sql::checksummed_name(field);
}

bool RowTables::exists(std::string_view table) {
  if (tables_.contains(table)) return true;
  writer_.check_name(table);
  return TableState::read(sql_, table) && tables_.emplace(table).second;
}

std::string RowTables::create_statement(const RowChange& change, const TableSchema* described) const {
  std::vector<std::string> key = settings_.key_columns;
  if ((settings_.mode == Mode::kUpsert || settings_.follow_description) && key.empty()) {
    if (described == nullptr) throw ConfigError("/key_columns", "creating a table for upserts needs `key_columns`");
    key = sql::described_key(settings_, *described);
  }
  std::vector<TableColumn> columns;
  for (const Field& field : change.values) {
    if (std::ranges::any_of(columns, [&](const TableColumn& column) { return sql::same_ignoring_case(column.name, field.name); }))
      reject_record(fmt::format("column {} is given twice", quote_name(field.name)));
    columns.push_back(new_column(field, described, settings_.native_types));
  }
  std::string key_list;
  for (const std::string& name : key) {
    auto column = std::ranges::find_if(columns, [&](const TableColumn& other) { return sql::same_ignoring_case(other.name, name); });
    if (column == columns.end()) column = columns.insert(columns.begin(), new_column({.name = name}, described, settings_.native_types));
    column->key = true;
    sql::append_item(key_list, quote_name(name));
  }
  if (columns.empty()) reject_record(fmt::format("the record has no field for table {}", quote_name(change.table)));
  std::string list;
  for (const std::string& definition : define_columns(columns, described)) sql::append_item(list, definition);
  return fmt::format("CREATE TABLE IF NOT EXISTS {} {} COLLATE={}", quote_name(change.table), table_definition(list, key_list),
                     writer_.exact_collation());
}

// This runs for each row, so the planner gets only the columns that may need a step.
std::string RowTables::alter_statement(const RowChange& change, const TableSchema* described) {
  const Table& table = writer_.table(change.table);
  std::vector<mirror::PlanColumn> wanted;
  mirror::FoundTable found;
  for (std::size_t i = 0; i < change.values.size(); ++i) {
    const Field& field = change.values[i];
    const Column* const column = table.find(field.name);
    if (column == nullptr && !settings_.ignore_unknown_fields)
      wanted.push_back({.name = std::string(field.name), .type = new_column(field, described, settings_.native_types).type});
    if (column == nullptr || !column->chosen) continue;
    std::optional<Type> type = needed_type(*column->chosen, described_type(described, field.name, i), field.value, settings_.native_types);
    if (!type) continue;
    wanted.push_back({.name = std::string(field.name), .type = std::move(*type)});
    found.columns.push_back({.name = column->name, .type = *column->chosen, .key = column->is_key});
  }
  if (wanted.empty()) return "";
  mirror::PlanPolicy policy = sql::load_policy(settings_, described);
  policy.ignores_case = policy.skips_missing = true;
  std::string clauses;
  for (const mirror::ColumnStep& step : mirror::plan({}, wanted, found, policy).steps) {
    const auto key = table.unique_indexes().find("PRIMARY");
    const bool in_key = step.found != nullptr && step.found->key && key != table.unique_indexes().end();
    // The other columns of the key count as text.
    std::vector<TableColumn> columns(in_key ? key->second.size() : 1, TableColumn{.name = step.name, .key = in_key});
    columns.front().type = step.type;
    sql::append_item(clauses, (step.found == nullptr ? "ADD COLUMN " : "MODIFY COLUMN ") + define_columns(columns, described).front());
  }
  return clauses.empty() ? "" : fmt::format("ALTER TABLE {} {}", table.quoted(), clauses);
}

std::string RowTables::statement(const RowChange& change, const TableSchema* described) {
  if (exists(change.table)) return alter_statement(change, described);
  return settings_.may_create_table() ? create_statement(change, described) : "";
}

// The lock keeps another worker from narrowing a column again by an outdated definition.
void RowTables::run_ddl(const RowChange& change, const TableSchema* described) {
  const std::string lock = fmt::format("'sluice_{:x}'", cdc::Fingerprint().add(settings_.database).add(change.table).value());
  writer_.discard();
  sql_.query("ROLLBACK");
  if (sql_.query(fmt::format("SELECT GET_LOCK({}, 10)", lock)).at(0).at(0) != "1") {
    throw sql::RepeatTransaction("mysql.setup", fmt::format("another connection is altering table {}", quote_name(change.table)));
  }
  const auto release = [&] { sql_.query(fmt::format("DO RELEASE_LOCK({})", lock)); };
  try {
    while (true) {
      writer_.forget();
      forget();
      const std::string ddl = statement(change, described);
      if (ddl.empty()) break;
      sql_.query(ddl);
    }
  } catch (const OutcomeError&) {
    release();
    throw;
  }
  release();
  throw sql::RepeatTransaction("mysql.setup",
                               fmt::format("table {} was created or altered, so the batch is written again", quote_name(change.table)));
}

const Table* RowTables::adapt(const Record& record, RowChange& change) {
  const auto has_field = [&](std::string_view name) { return std::ranges::count(change.values, name, &Field::name) > 0; };
  // A database's columns describe the rows inside an envelope.
  const bool is_envelope = header_or_empty(record, cdc::kTableSchemaHeader).empty() && has_field("op") && has_field("source");
  const TableSchema* described = is_envelope || !settings_.payload_column.empty() ? nullptr : schemas_.read(record);
  const TableSchema* const closest = described != nullptr && settings_.native_types ? schemas_.read_closest(record) : described;
  described = names_.rename(change, closest, {.is_possible = is_possible_name});
  description_ = described;
  if (settings_.follow_description) column_options_ = header_or_empty(record, cdc::kColumnOptionsHeader);
  if (settings_.load.has_plan()) return &writer_.table(change.table);
  if (change.operation == ChangeOperation::kDelete)
    return settings_.may_create_table() && !exists(change.table) ? nullptr : &writer_.table(change.table);
  if (!statement(change, described).empty()) run_ddl(change, described);
  const Table& table = writer_.table(change.table);
  for (const Field& field : change.values) check_exact(table, field, settings_.native_types);
  const bool has_no_key = described != nullptr && std::ranges::none_of(described->columns, &TableColumn::key);
  if (has_no_key && settings_.key_columns.empty() && !table.unique_indexes().contains("PRIMARY"))
    change.operation = ChangeOperation::kInsert;
  return &table;
}

}  // namespace sluice::mysql_sink
