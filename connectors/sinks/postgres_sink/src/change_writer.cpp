// SPDX-License-Identifier: Apache-2.0
#include "change_writer.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "connectors/lib/sql/value_check.hpp"
#include "debezium_values.hpp"
#include "misfit_errors.hpp"

namespace sluice::postgres {
namespace {

constexpr std::size_t kCachedStatementsMax = 1024;

}  // namespace

void ChangeWriter::write(RowChange& change, const rows::Description& row, const Options& options) {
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
    pause();
    sets_.clear();
    if (options.staging.empty()) return table(change.schema, change.table).truncate(change, row, options.source_slot, options.atomic);
    sql_.query("TRUNCATE " + table("", options.staging).sql_name());
    return;
  }
  const Cached* cached = &statement(change, row, options, "");
  bytes_.convert(change, row, [&](std::string_view name) { return cached->table->has_text_column(name); });
  if (config_.mode != Mode::kCdc && fit_values(*cached, change, row)) cached = &statement(change, row, options, "");
  const bool finds_row = change.operation == ChangeOperation::kUpdate || change.operation == ChangeOperation::kDelete;
  RowLocators::Locator* locator = nullptr;
  if (options.locates && change.match_whole_row && finds_row) {
    sets_.send();
    locator = locators_.use(*cached->table, change);
    if (locator != nullptr) cached = &statement(change, row, options, locator->name);
  }
  const TargetTable* const target = cached->table;
  const Statement& chosen = cached->statement;
  check_values(*cached, change, row, options);
  if (row.is_approximate) convert_debezium_values(*target, change, fitted_);
  chosen.bind(change, row.has_zero_dates, row_, scratch_);
  if (!row.has_database_text) {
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
  if (runs_ahead_ && change.is_snapshot_row) writer_.doubt_run(chosen);
  writer_.write(chosen, row_, is_new, needs_row, locator == nullptr ? nullptr : &locator->scans);
}

void ChangeWriter::find_columns(const Cached& cached, RowChange& change) {
  if (std::exchange(cached.generation, cached.table->generation()) != cached.table->generation()) {
    cached.columns.clear();
    for (const Field& field : change.values) cached.columns.push_back(cached.table->column(field.name));
  }
  for (std::size_t i = 0; i < change.values.size(); ++i) change.values[i].column = cached.columns[i];
  for (Field& field : change.match) field.column = cached.table->column(field.name);
}

bool ChangeWriter::fit_values(const Cached& cached, RowChange& change, const rows::Description& row) {
  if (!cached.table->needs_fitting() && !config_.load.has_plan()) return false;
  find_columns(cached, change);
  const std::size_t count = change.values.size();
  // The new statement adds the missing columns.
  static_cast<void>(fitter_.fit_row(change, row));
  return change.values.size() != count;
}

void ChangeWriter::check_values(const Cached& cached, RowChange& change, const rows::Description& row, const Options& options) {
  const bool lacks_types = row.is_approximate;
  if (!options.checks_values && !lacks_types && options.optimistic) return;
  find_columns(cached, change);
  const Field* rounded = options.checks_values || lacks_types ? fitter_.find_rounded(change.values, row) : nullptr;
  if (rounded == nullptr && lacks_types) rounded = fitter_.find_rounded(change.match, row);
  if (rounded != nullptr) reject_rounded(*cached.table, *rounded, /*waits=*/lacks_types);
  // The server has rejected some row of the batch.
  if (options.optimistic) return;
  const bool names_row = row.has_zero_dates && row.native_types != rows::NativeTypes::kFields;
  if (names_row || config_.load.direct) reject_out_of_range(*cached.table, change, names_row);
}

void ChangeWriter::finish() {
  sets_.send();
  writer_.finish();
}

void ChangeWriter::pause() {
  sets_.send();
  if (runs_ahead_) return writer_.end_copy();
  writer_.finish();
}

void ChangeWriter::discard() {
  sets_.clear();
  runs_ahead_ = has_adapted_ = false;
  parallel_.forbid();
  if (parallel_.is_spread()) parallel_.close();
}

TargetTable& ChangeWriter::table(std::string_view schema, std::string_view name) {
  const std::pair<std::string, std::string> key(schema, name);
  if (const auto found = tables_.find(key); found != tables_.end()) return found->second;
  pause();
  return tables_.try_emplace(key, sql_, config_, schema, name).first->second;
}

const ChangeWriter::Cached& ChangeWriter::statement(const RowChange& change, const rows::Description& row, const Options& options,
                                                    std::string_view locator) {
  const std::string_view staging = options.staging;
  // The separators never occur in UTF-8.
  const bool fields_are_text = config_.mode == Mode::kCdc || row.has_database_text;
  shape_ = {static_cast<char>(change.operation), static_cast<char>(change.match_whole_row), static_cast<char>(change.changes_key),
            static_cast<char>(fields_are_text),  static_cast<char>(staging.empty()),        static_cast<char>(locator.empty())};
  shape_.append(change.schema).append("\xFF").append(change.table);
  for (const Field& field : change.values) shape_.append("\xFF").append(field.name);
  for (const Field& field : change.match) shape_.append("\xFE").append(field.name);
  if (const auto found = statements_.find(shape_); found != statements_.end()) return found->second;
  check_fields(change.values);
  check_fields(change.match);
  pause();
  sets_.clear();
  TargetTable* target = &table(change.schema, change.table);
  if (!target->has_columns(change)) {
    has_adapted_ = true;
    target->adapt(change, row);
  }
  if (!staging.empty()) {
    TargetTable& staged = table("", staging);
    staged.adapt_like(*target, change);
    target = &staged;
  }
  return statements_.try_emplace(shape_, Cached{.table = target, .statement = {*target, change, fields_are_text, config_, locator}})
      .first->second;
}

void ChangeWriter::adapt(const RowChange& change, const rows::Description& row) {
  finish();
  has_adapted_ = true;
  if (table(change.schema, change.table).adapt(change, row, /*may_widen=*/true)) forget();
}

void ChangeWriter::forget() {
  pause();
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
