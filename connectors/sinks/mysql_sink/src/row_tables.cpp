// SPDX-License-Identifier: Apache-2.0
#include "row_tables.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>
#include <sluice/change/postgres_oids.hpp>

#include "connectors/lib/sql/column_widening.hpp"
#include "connectors/lib/sql/decimal.hpp"
#include "schema_plan.hpp"
#include "table_state.hpp"
#include "type_map.hpp"

namespace sluice::mysql_sink {
namespace {

constexpr int kWidestDigits = 65;
constexpr int kWidestScale = 30;

bool is_possible_name(std::string_view name) {
  constexpr std::ptrdiff_t kCharactersMax = 64;
  const auto starts_character = [](char c) { return (static_cast<unsigned char>(c) & 0xC0U) != 0x80U; };
  const auto is_beyond_bmp = [](char c) { return static_cast<unsigned char>(c) >= 0xF0U; };
  return !name.empty() && !name.ends_with(' ') && std::ranges::none_of(name, is_beyond_bmp) &&
         std::ranges::count_if(name, starts_character) <= kCharactersMax;
}

bool exceeds_decimal(const sql::Decimal& number, int scale) {
  return number.scale() > scale || number.whole > kWidestDigits - scale;
}

Type type_of_number(std::string_view text) {
  const std::optional<sql::Decimal> number = sql::parse_decimal(text);
  return {.kind = number && !exceeds_decimal(*number, kWidestScale) ? TypeKind::kDecimal : TypeKind::kString};
}

Type type_of_value(JsonValue value) {
  switch (value.kind()) {
    case JsonKind::kBool:
      return {.kind = TypeKind::kBool};
    case JsonKind::kNumber:
      return value.as_int64() ? Type{.kind = TypeKind::kInt64} : type_of_number(value.text());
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
std::optional<Type> widened_for(const Type& present, const Type* described, JsonValue value) {
  const std::string_view text = value.text();
  if (described != nullptr) {
    if (std::optional<Type> wider = sql::wider_type(present, *described)) return wider;
  } else if (present.kind < TypeKind::kUuid && (value.kind() != JsonKind::kNumber || present.kind == TypeKind::kBool)) {
    return sql::wider_type(present, type_of_value(value));
  }
  if (present.kind == TypeKind::kDate && text.find(':') != std::string_view::npos) return Type{.kind = TypeKind::kString};
  const bool is_integer = present.kind >= TypeKind::kInt16 && present.kind <= TypeKind::kInt64;
  if ((!is_integer && present.kind != TypeKind::kDecimal) || value.as_int64()) return std::nullopt;
  const std::optional<sql::Decimal> number = sql::parse_decimal(text);
  if (!number) return std::nullopt;
  const int scale = is_integer || present.precision > 0 ? present.scale : kWidestScale;
  const bool overflows_integer = is_integer && value.kind() == JsonKind::kNumber && number->whole > 18;
  return exceeds_decimal(*number, scale) || overflows_integer ? sql::wider_type(present, type_of_number(text)) : std::nullopt;
}

// The server rounds without an error, also in strict mode.
void check_exact(const Table& table, const Field& field) {
  const Table::Definition* const column = table.definition(field.name);
  const std::string_view text = field.value.text();
  if (column == nullptr || field.value.as_int64()) return;
  const mysql::ColumnType& type = column->type;
  bool is_rounded = false;
  if (type.base == "decimal" || type.integer_bits() != 0) {
    const std::optional<sql::Decimal> number = sql::parse_decimal(text);
    is_rounded = number && number->scale() > type.scale;
  } else if (type.base == "date") {
    is_rounded =
        text.find(':') != std::string_view::npos && text.find_first_of("123456789", text.find_first_of("T ")) != std::string_view::npos;
  } else if (column->column.kind == ColumnKind::kDateTime || type.base == "time") {
    is_rounded = sql::fraction_digits(text) > type.length;
  }
  if (!is_rounded) return;
  throw RecordError("mysql.record", fmt::format("the value for column {} would be rounded to fit {}", column->column.quoted, type.name),
                    {.hint = "Widen the column. Without `create_tables`, the server rounds."});
}

sql::TrackedColumn as_source_column(const TableColumn& column, bool has_database_text) {
  oid::Modified type = oid::of(column.type);
  // Outside a database's text, bytes are base64.
  if (type.type == oid::kBytea && !has_database_text) type = {};
  // A database writes an array as its own text, which is no JSON.
  if (oid::is_array(type.type) && has_database_text) type = {};
  if (column.type.kind == TypeKind::kDecimal && column.type.precision == sql::kOpenPrecision)
    type.modifier = oid::numeric_modifier(kWidestDigits, column.type.scale);
  return {.name = column.name, .type = std::to_string(type.type), .modifier = std::to_string(type.modifier), .key = column.key};
}

// The definition of each column. The key's columns must all be among them, because they share a limit on their length.
std::vector<std::string> define_columns(const std::vector<TableColumn>& columns, const TableSchema* described, const Connection& sql,
                                        std::string_view collation) {
  std::vector<sql::TrackedColumn> sources;
  sources.reserve(columns.size());
  for (const TableColumn& column : columns)
    sources.push_back(as_source_column(column, described != nullptr && described->has_database_text));
  std::vector<std::string> definitions = map_types(sources, /*narrow_rows=*/true);
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const bool is_text = definitions[i] == kLongText || definitions[i].starts_with("varchar");
    const std::string comment = is_text ? "" : sql::type_comment(columns[i].type);
    definitions[i] = quote_name(columns[i].name) + ' ' + define_type(definitions[i], columns[i].key, collation);
    if (!comment.empty()) definitions[i] += " COMMENT " + sql.literal(comment);
  }
  return definitions;
}

TableColumn new_column(const Field& field, const TableSchema* described) {
  const Type* const type = described_type(described, field.name, 0);
  return {.name = std::string(field.name), .type = type != nullptr ? *type : type_of_value(field.value)};
}

}  // namespace

const RowTables::ChosenTypes* RowTables::read(std::string_view table) {
  if (const auto found = tables_.find(table); found != tables_.end()) return &found->second;
  writer_.check_name(table);
  if (!TableState::read(sql_, table)) return nullptr;
  ChosenTypes types;
  // Field, Type, Collation, Null, Key, Default, Extra, Privileges, Comment
  for (const auto& row : sql_.query("SHOW FULL COLUMNS FROM " + quote_name(table)))
    types[sql::lower_case(row.at(0))] = sql::type_in_comment(row.at(8));
  return &tables_.emplace(table, std::move(types)).first->second;
}

std::string RowTables::create_statement(const RowChange& change, const TableSchema* described) const {
  std::vector<std::string> key = settings_.key_columns;
  if ((settings_.mode == Mode::kUpsert || settings_.follow_description) && key.empty()) {
    if (described == nullptr) throw ConfigError("/key_columns", "creating a table for upserts needs `key_columns`");
    for (const TableColumn& column : described->columns) {
      if (column.key) key.push_back(column.name);
    }
  }
  std::vector<TableColumn> columns;
  for (const Field& field : change.values) {
    if (std::ranges::any_of(columns, [&](const TableColumn& column) { return sql::same_ignoring_case(column.name, field.name); }))
      reject_record(fmt::format("column {} is given twice", quote_name(field.name)));
    columns.push_back(new_column(field, described));
  }
  std::string key_list;
  for (const std::string& name : key) {
    auto column = std::ranges::find_if(columns, [&](const TableColumn& other) { return sql::same_ignoring_case(other.name, name); });
    if (column == columns.end()) column = columns.insert(columns.begin(), new_column({.name = name}, described));
    column->key = true;
    sql::append_item(key_list, quote_name(name));
  }
  if (columns.empty()) reject_record(fmt::format("the record has no field for table {}", quote_name(change.table)));
  std::string list;
  for (const std::string& definition : define_columns(columns, described, sql_, writer_.exact_collation()))
    sql::append_item(list, definition);
  return fmt::format("CREATE TABLE IF NOT EXISTS {} {} COLLATE={}", quote_name(change.table), table_definition(list, key_list),
                     writer_.exact_collation());
}

std::string RowTables::alter_statement(const RowChange& change, const TableSchema* described, const ChosenTypes& present) {
  for (std::size_t i = 0; i < change.values.size(); ++i) {
    const Field& field = change.values[i];
    auto found = present.find(field.name);
    if (found == present.end()) found = present.find(sql::lower_case(field.name));
    std::vector<TableColumn> columns;
    if (found == present.end()) {
      if (settings_.ignore_unknown_fields || !settings_.may_add_column()) continue;
      columns.push_back(new_column(field, described));
    } else {
      const std::optional<Type>& chosen = found->second;
      std::optional<Type> wider = chosen ? widened_for(*chosen, described_type(described, field.name, i), field.value) : std::nullopt;
      if (!wider) continue;
      const Table& table = writer_.table(change.table);
      const Column& column = table.require(field.name);
      const auto key = table.unique_indexes().find("PRIMARY");
      const bool in_key = key != table.unique_indexes().end() && key->second.contains(&column);
      // The other columns of the key count as text.
      columns.assign(in_key ? key->second.size() : 1, {.name = column.name, .key = in_key});
      columns.front().type = std::move(*wider);
    }
    return fmt::format("ALTER TABLE {} {} COLUMN {}", quote_name(change.table), found == present.end() ? "ADD" : "MODIFY",
                       define_columns(columns, described, sql_, writer_.exact_collation()).front());
  }
  return "";
}

std::string RowTables::statement(const RowChange& change, const TableSchema* described) {
  const ChosenTypes* const present = read(change.table);
  if (present != nullptr) return alter_statement(change, described, *present);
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
  described = names_.rename(change, described, {.is_possible = is_possible_name});
  if (change.operation == ChangeOperation::kDelete)
    return settings_.may_create_table() && read(change.table) == nullptr ? nullptr : &writer_.table(change.table);
  if (!statement(change, described).empty()) run_ddl(change, described);
  const Table& table = writer_.table(change.table);
  for (const Field& field : change.values) check_exact(table, field);
  const bool has_no_key = described != nullptr && std::ranges::none_of(described->columns, &TableColumn::key);
  if (has_no_key && settings_.key_columns.empty() && !table.unique_indexes().contains("PRIMARY"))
    change.operation = ChangeOperation::kInsert;
  return &table;
}

}  // namespace sluice::mysql_sink
