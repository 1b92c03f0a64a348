// SPDX-License-Identifier: Apache-2.0
#include "change_writer.hpp"

#include <set>

#include <fmt/format.h>

#include "debezium_fit.hpp"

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

}  // namespace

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
  const auto& [target, chosen] = statement(change, options.staging, options.described);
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
  writer_.write(chosen, row_, is_new, needs_row);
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

const ChangeWriter::Cached& ChangeWriter::statement(const RowChange& change, std::string_view staging, const TableSchema* described) {
  // The separators never occur in UTF-8.
  const bool fields_are_text = config_.mode == Mode::kCdc || change.has_postgres_text || !change.source_columns.empty();
  shape_ = {static_cast<char>(change.operation), static_cast<char>(change.match_whole_row), static_cast<char>(change.changes_key),
            static_cast<char>(fields_are_text), static_cast<char>(staging.empty())};
  shape_.append(change.schema).append("\xFF").append(change.table);
  for (const Field& field : change.values) shape_.append("\xFF").append(field.name);
  for (const Field& field : change.match) shape_.append("\xFE").append(field.name);
  if (const auto found = statements_.find(shape_); found != statements_.end()) return found->second;
  check_fields(change.values);
  check_fields(change.match);
  finish();
  sets_.clear();
  TargetTable* target = &table(change.schema, change.table);
  target->adapt(change, described);
  if (!staging.empty()) {
    TargetTable& staged = table("", staging);
    staged.adapt_like(*target, change);
    target = &staged;
  }
  return statements_
      .try_emplace(shape_, Cached{.table = target, .statement = {*target, change, fields_are_text, config_.mode == Mode::kCdc}})
      .first->second;
}

void ChangeWriter::forget() {
  finish();
  sets_.clear();
  writer_.forget_statements();
  statements_.clear();
  tables_.clear();
}

}  // namespace sluice::postgres
