// SPDX-License-Identifier: Apache-2.0
#include "change_writer.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include <sluice/values/numbers.hpp>

#include "debezium_fit.hpp"
#include "mysql_values.hpp"

namespace sluice::postgres {
namespace {

constexpr std::size_t kCachedStatementsMax = 1024;
constexpr std::size_t kColumnsMax = 1600;

void check_fields(const std::vector<Field>& fields) {
  if (fields.size() > kColumnsMax) reject_record("the record has more than 1600 fields, PostgreSQL's column limit");
  std::set<std::string_view> seen;
  for (const Field& field : fields) {
    if (!seen.insert(field.name).second) reject_record(fmt::format("field {} appears twice", quote(field.name)));
  }
}

// Tests a number or a time, or each one in a JSON or PostgreSQL array. JsonDocument bounds the depth of the recursion.
template <typename Test>
bool any_element(JsonValue value, const Test& test) {
  if (value.kind() == JsonKind::kArray) {
    bool found = false;
    for (const JsonValue item : value) found = found || any_element(item, test);
    return found;
  }
  const std::string_view text = value.text();
  if (!text.ends_with('}')) return test(text);
  for (std::size_t at = text.find('{'); at < text.size() - 1;) {  // bounds such as [0:1]= may come first
    const std::size_t end = text.find_first_of("{},", at + 1);
    if (test(text.substr(at + 1, end - at - 1))) return true;
    at = end;
  }
  return false;
}

bool exceeds_column_scale(std::string_view text, int scale) {
  const auto number = values::split_number(text, values::NumberSyntax::kSql);
  return number ? number->count != 0 && number->scale() > scale : sql::fraction_digits(text) > std::max(scale, 0);
}

bool has_time_of_day(std::string_view text) {
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos) return false;
  const std::size_t before = text.find_last_not_of("0123456789:", colon);
  if (before != std::string_view::npos && (text[before] == '+' || text[before] == '-')) return false;  // only a time zone
  const std::string_view time = text.substr(before + 1, text.find_first_not_of("0123456789:.", colon) - (before + 1));
  return time.find_first_of("123456789") != std::string_view::npos;
}

// A described type may have chosen the column, and the server would drop the time silently.
void check_dates(const TargetTable& table, const Statement& statement, const RowChange& change) {
  for (const std::size_t position : statement.date_values()) {
    const Field& field = change.values[position];
    if (!any_element(field.value, has_time_of_day)) continue;
    throw RecordError(
        "postgres.record", fmt::format("the value for the date column {} has a time of day", quote(field.name)),
        {.hint = fmt::format("Run ALTER TABLE {} ALTER {} TYPE timestamptz{}, and redrive the record. `allow_rounding` drops the time.",
                             table.sql_name(), quote(field.name), table.column(field.name)->kind == TypeKind::kList ? "[]" : "")});
  }
}

[[noreturn]] void reject_rounded(const TargetTable& table, const Field& field) {
  throw RecordError("postgres.record",
                    fmt::format("the value for column {} would be rounded to fit {}", quote(field.name), table.column(field.name)->type),
                    {.hint = "Widen the column, or set `allow_rounding = true`."});
}

void check_scales(const TargetTable& table, const Statement& statement, const RowChange& change) {
  for (const auto& [position, scale] : statement.scaled_values()) {
    const Field& field = change.values[position];
    if (any_element(field.value, [limit = scale](std::string_view text) { return exceeds_column_scale(text, limit); }))
      reject_rounded(table, field);
  }
}

void check_reals(const TargetTable& table, const std::vector<std::size_t>& positions, const RowChange& change) {
  for (const std::size_t position : positions) {
    const Field& field = change.values[position];
    if (any_element(field.value, [](std::string_view text) { return rounds_number("real", text); })) reject_rounded(table, field);
  }
}

// Outside COPY, the server's error has neither the column nor the value.
void check_lengths(const TargetTable& table, const RowChange& change) {
  for (const Field& field : change.values) {
    const Column* const column = table.column(field.name);
    if (column == nullptr || !column->base_type.starts_with("character") || !column->base_type.ends_with(')')) continue;
    const std::string_view text = field.value.text().substr(0, field.value.text().find_last_not_of(' ') + 1);
    const auto characters = std::ranges::count_if(text, [](unsigned char c) { return (c & 0xC0U) != 0x80U; });
    if (characters > std::stoi(column->base_type.substr(column->base_type.find('(') + 1)))
      reject_record(fmt::format("column {}: value too long for type {}", column->quoted, column->type));
  }
}

}  // namespace

bool ChangeWriter::rejects_rounding(const RowChange& change, const Options& options) const {
  // A column with a source database's type is too narrow once the source widens it. In cdc mode, SchemaFollower alters it.
  const bool copies_source_types = config_.mode != Mode::kCdc && config_.create_tables && !change.source_columns.empty();
  return !config_.allow_rounding && (options.described != nullptr || copies_source_types);
}

void ChangeWriter::write(RowChange& change, const Options& options) {
  if (statements_.size() >= kCachedStatementsMax) {
    finish();
    forget();
  }
  if (change.changes_key) {
    // An identity column cannot be assigned even its own value.
    for (const Field& old : change.match) {
      std::erase_if(change.values, [&](const Field& field) { return field.name == old.name && field.value.text() == old.value.text(); });
    }
  }
  if (change.operation == ChangeOperation::kTruncate) {
    finish();
    sets_.clear();
    if (options.staging.empty()) return table(change.schema, change.table).truncate(change, options.source_slot, options.atomic);
    sql_.query("TRUNCATE " + table("", options.staging).sql_name());
    return;
  }
  const Cached* cached = &statement(change, options, "");
  if (config_.mode != Mode::kCdc && fit_values(*cached->table, change, options.described)) cached = &statement(change, options, "");
  const bool finds_row = change.operation == ChangeOperation::kUpdate || change.operation == ChangeOperation::kDelete;
  RowLocators::Locator* locator = nullptr;
  if (options.locates && change.match_whole_row && finds_row) {
    sets_.send();
    locator = locators_.use(*cached->table, change);
    if (locator != nullptr) cached = &statement(change, options, locator->name);
  }
  const auto& [target, chosen] = *cached;
  if (rejects_rounding(change, options)) {
    check_dates(*target, chosen, change);
    check_scales(*target, chosen, change);
    check_reals(*target, chosen.narrowed_reals(change, options.described), change);
  }
  if (config_.load.direct && !options.optimistic) check_lengths(*target, change);
  if (!options.optimistic && !change.is_debezium && is_from_mysql(change)) check_mysql_values(*target, change);
  if (change.needs_value_check) fit_debezium_values(table(change.schema, change.table), config_.allow_rounding, change, fitted_);
  chosen.bind(change, row_, scratch_);
  if (!change.has_postgres_text && change.source_columns.empty()) {
    for (const std::size_t field : chosen.binary_values()) base64_.check(change.table, change.values[field]);
  }
  const bool is_new = change.operation == ChangeOperation::kInsert || (options.optimistic && change.expect_new);
  const bool needs_row = chosen.needs_row() && !change.row_may_be_missing;
  // Snapshot rows come in long runs, which go straight to COPY.
  if (options.in_sets && !change.is_snapshot_row &&
      sets_.add({.table = *target, .statement = chosen, .change = change, .values = row_, .is_new = is_new, .needs_row = needs_row})) {
    return;
  }
  sets_.send();
  current_ = cached;
  // Only the errors of COPY name the column.
  if (options.in_block || (config_.load.is_set && !options.optimistic)) writer_.expect_run(chosen);
  writer_.write(chosen, row_, is_new, needs_row, locator == nullptr ? nullptr : &locator->scans);
}

bool ChangeWriter::fit_values(const TargetTable& target, RowChange& change, const TableSchema* described) {
  if (!target.needs_fitting() && !config_.load.has_plan()) return false;
  for (Field& field : change.values) field.column = target.column(field.name);
  for (Field& field : change.match) field.column = target.column(field.name);
  const std::size_t count = change.values.size();
  // The new statement adds the missing columns.
  static_cast<void>(fitter_.fit_row(change, change.has_postgres_text || !change.source_columns.empty(), described));
  return change.values.size() != count;
}

void ChangeWriter::finish() {
  sets_.send();
  writer_.finish();
}

Rows ChangeWriter::query_prepared(const char* constant_sql, const std::string& parameter) {
  sets_.send();
  return writer_.query_prepared(constant_sql, parameter);
}

TargetTable& ChangeWriter::table(std::string_view schema, std::string_view name) {
  const std::pair<std::string, std::string> key(schema, name);
  if (const auto found = tables_.find(key); found != tables_.end()) return found->second;
  finish();
  return tables_.try_emplace(key, sql_, config_, schema, name).first->second;
}

const ChangeWriter::Cached& ChangeWriter::statement(const RowChange& change, const Options& options, std::string_view locator) {
  const std::string_view staging = options.staging;
  // The separators never occur in UTF-8.
  const bool fields_are_text = config_.mode == Mode::kCdc || change.has_postgres_text || !change.source_columns.empty();
  shape_ = {static_cast<char>(change.operation), static_cast<char>(change.match_whole_row), static_cast<char>(change.changes_key),
            static_cast<char>(fields_are_text),  static_cast<char>(staging.empty()),        static_cast<char>(locator.empty())};
  shape_.append(change.schema).append("\xFF").append(change.table);
  for (const Field& field : change.values) shape_.append("\xFF").append(field.name);
  for (const Field& field : change.match) shape_.append("\xFE").append(field.name);
  if (const auto found = statements_.find(shape_); found != statements_.end()) return found->second;
  check_fields(change.values);
  check_fields(change.match);
  finish();
  sets_.clear();
  TargetTable* target = &table(change.schema, change.table);
  target->adapt(change, options.described, /*may_lack_key=*/false, options.column_options);
  if (!staging.empty()) {
    TargetTable& staged = table("", staging);
    staged.adapt_like(*target, change);
    target = &staged;
  }
  return statements_.try_emplace(shape_, Cached{.table = target, .statement = {*target, change, fields_are_text, config_, locator}})
      .first->second;
}

void ChangeWriter::forget() {
  finish();
  sets_.clear();
  writer_.forget_statements();
  statements_.clear();
  tables_.clear();
  locators_.forget();
}

void ChangeWriter::drop_unused_locators() {
  if (locators_.drop_unused()) forget();
}

}  // namespace sluice::postgres
