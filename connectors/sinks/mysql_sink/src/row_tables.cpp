// SPDX-License-Identifier: Apache-2.0
#include "row_tables.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>
#include <sluice/change/postgres_oids.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/mysql/private_table.hpp"
#include "connectors/lib/sql/column_options.hpp"
#include "connectors/lib/sql/column_widening.hpp"
#include "schema_plan.hpp"
#include "type_map.hpp"
#include "value.hpp"

namespace sluice::mysql_sink {
namespace {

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
  append_value(sql, /*has_database_text=*/true, {.name = column.name, .value = value, .column = &target}, literal);
  if (!definition.ends_with("text") && !definition.ends_with("blob") && definition != "json") return " DEFAULT " + literal;
  // These types take only an expression. MySQL mangles the quotes and non-ASCII characters of a string inside one.
  if (target.kind == TypeKind::kBinary || value.kind() != JsonKind::kString) return fmt::format(" DEFAULT ({})", literal);
  std::string digits;
  values::append_hex(value.text(), digits);
  return fmt::format(" DEFAULT (CONVERT(UNHEX('{}') USING utf8mb4))", digits);
}

// A field that a transform has added has no source type.
sql::TrackedColumn as_event_column(const TableColumn& wanted, const rows::Description& row) {
  const rows::Column* const exact = row.find_exact(wanted.name);
  if (exact == nullptr || !exact->native) return as_source_column(wanted, /*has_database_text=*/true, /*is_native=*/false);
  return {.name = wanted.name,
          .type = exact->native->type,
          .modifier = exact->native->modifier,
          .key = wanted.key,
          .base_type = exact->native->base_type,
          .base_modifier = exact->native->base_modifier};
}

}  // namespace

RowTables::RowTables(Connection& sql, const Settings& settings, ChangeWriter& writer)
    : sql_(sql),
      settings_(settings),
      writer_(writer),
      planner_(sql::plan_rules(
          settings,
          {.ignores_case = true, .guesses = settings.mode != Mode::kCdc, .open_digits = kDecimalDigitsMax, .open_scale = kDecimalScaleMax},
          sql::is_innodb_column)) {}

bool RowTables::is_possible_name(std::string_view name) {
  constexpr std::ptrdiff_t kCharactersMax = 64;
  const auto starts_character = [](char c) { return (static_cast<unsigned char>(c) & 0xC0U) != 0x80U; };
  const auto is_beyond_bmp = [](char c) { return static_cast<unsigned char>(c) >= 0xF0U; };
  return !name.empty() && !name.ends_with(' ') && std::ranges::none_of(name, is_beyond_bmp) &&
         std::ranges::count_if(name, starts_character) <= kCharactersMax;
}

std::vector<std::string> RowTables::define_columns(const std::vector<TableColumn>& columns, const rows::Description& row) const {
  const bool has_database_text = row.is_declared && row.is_from_database;
  const auto is_native = [&](const TableColumn& column) {
    return settings_.native_types && (!column.key || (column.type.kind == TypeKind::kBinary && !has_database_text));
  };
  std::vector<sql::TrackedColumn> sources;
  sources.reserve(columns.size());
  for (const TableColumn& column : columns) sources.push_back(as_source_column(column, has_database_text, is_native(column)));
  std::vector<std::string> definitions = map_types(sources, {.narrow_rows = true, .native_types = settings_.native_types});
  const sql::ColumnOptions options(row);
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
  writer_.check_name(table);
  return writer_.exists(table);
}

const Table* RowTables::find(const RowChange& change) {
  return settings_.may_create_table() && !exists(change.table) ? nullptr : &writer_.table(change.table);
}

void RowTables::reload(const RowChange& change) {
  writer_.forget(std::string(change.table));
}

std::string RowTables::define_new_columns(const sql::TablePlan& plan, const rows::Description& row) const {
  std::vector<TableColumn> columns;
  std::vector<sql::TrackedColumn> of_event;
  std::set<std::string> names;
  for (const sql::PlannedColumn& planned : plan.columns) {
    if (planned.present != nullptr) continue;
    if (!names.insert(lower_case(planned.wanted.name)).second)
      reject_record(fmt::format("column {} is given twice", quote_name(planned.wanted.name)));
    settings_.mode == Mode::kCdc ? of_event.push_back(as_event_column(planned.wanted, row)) : columns.push_back(planned.wanted);
  }
  std::string list = column_list(of_event, writer_.exact_collation(), {.native_types = settings_.native_types});
  for (const std::string& definition : define_columns(columns, row)) sql::append_item(list, definition);
  return list;
}

// The other columns of the key count as text.
std::string RowTables::define_wider_column(const Table& table, const TableColumn& wanted, const rows::Description& row) const {
  const auto key = table.unique_indexes().find("PRIMARY");
  const bool is_in_key = wanted.key && key != table.unique_indexes().end();
  std::vector<TableColumn> columns(is_in_key ? key->second.size() : 1, TableColumn{.name = wanted.name, .key = is_in_key});
  columns.front().type = wanted.type;
  return define_columns(columns, row).front();
}

std::string RowTables::statement(const RowChange& change, const rows::Description& row) {
  const Table* const table = find(change);
  const sql::TablePlan plan = planner_.plan(change, row, table);
  const std::string added = define_new_columns(plan, row);
  if (plan.creates) {
    if (added.empty()) reject_record(fmt::format("the record has no field for table {}", quote_name(change.table)));
    std::string key;
    for (const std::string& name : plan.key) sql::append_item(key, quote_name(name));
    return fmt::format("CREATE TABLE IF NOT EXISTS {} {} COLLATE={}", quote_name(change.table), table_definition(added, key),
                       writer_.exact_collation());
  }
  std::string clauses = added.empty() ? "" : fmt::format("ADD COLUMN ({})", added);
  for (const sql::PlannedColumn& planned : plan.columns) {
    if (planned.present != nullptr) sql::append_item(clauses, "MODIFY COLUMN " + define_wider_column(*table, planned.wanted, row));
  }
  return clauses.empty() ? "" : fmt::format("ALTER TABLE {} {}", table->quoted(), clauses);
}

// The lock keeps another worker from narrowing a column again by an outdated definition.
void RowTables::adapt(const RowChange& change, const rows::Description& row) {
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
      const std::string ddl = statement(change, row);
      if (ddl.empty()) break;
      sql_.query(ddl);
    }
  } catch (const mysql::ServerError& error) {
    release();
    if (!mysql::needs_primary_key(error)) throw;
    throw ConnectorError("mysql.setup", fmt::format("the server requires a primary key for table {}", quote_name(change.table)),
                         {.hint = settings_.mode == Mode::kCdc
                                      ? kKeylessSourceHint
                                      : R"(Set `mode = "upsert"` and `key_columns`, or create the table with an AUTO_INCREMENT key.)"});
  } catch (const OutcomeError&) {
    release();
    throw;
  }
  release();
  throw sql::RepeatTransaction("mysql.setup",
                               fmt::format("table {} was created or altered, so the batch is written again", quote_name(change.table)));
}

}  // namespace sluice::mysql_sink
