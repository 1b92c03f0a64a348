// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/row_preparer.hpp"

#include <algorithm>
#include <utility>

#include "connectors/lib/sql/mirror/mirror.hpp"
#include "connectors/lib/upserts/hidden_key.hpp"

namespace sluice::sql {

PlanRules plan_rules(const SinkSettings& settings, PlanRules released, bool (*is_reserved)(std::string_view name)) {
  PlanRules rules = settings.plan_rules(std::move(released));
  const bool is_mirror = settings.mode == Mode::kCdc;
  rules.may_add = settings.may_add_column();
  rules.may_retype = rules.may_retype && !is_mirror && !settings.load.has_plan();
  for (const std::string& name : settings.key_columns) rules.key.push_back(is_reserved(name) ? unreserved_name(name) : name);
  rules.derives_key = settings.mode != Mode::kInsert || settings.follow_description;
  // Only a migration of the source changes a mirror's column, so its first type must hold the later values.
  if (is_mirror && rules.inference.finds_times) rules.inference = {.finds_times = false, .integer = TypeKind::kDecimal};
  // Nothing widens the column for a later fraction.
  if (!rules.follows_values) rules.inference.integer = TypeKind::kDecimal;
  return rules;
}

rows::Rules RowPreparer::description_rules() const {
  const bool copies_source_table = planner_.rules().copies_source_table;
  const bool has_fields = settings_.payload_column.empty();
  return {.declares = settings_.follow_description || (settings_.create_tables && has_fields),
          .reads_native_types = !settings_.follow_description && has_fields,
          .prefers_native_types = copies_source_table,
          .uses_closest_types = settings_.native_types && !copies_source_table,
          .reads_column_options = settings_.follow_description,
          .declared_name = [rule = database_.names](std::string_view name) {
            return rule.is_possible(name) ? std::string(name) : rule.replacement(name);
          }};
}

void RowPreparer::adapt_table(RowChange& change) {
  if (!settings_.create_tables || settings_.load.has_plan()) return;
  const PlannedTable* table = tables_.find(change);
  if (planner_.has_untyped_null(change, *row_, table)) {
    // Someone may have added the column, and the null must then replace its value.
    if (table != nullptr && reloaded_.emplace(change.schema, change.table).second) {
      tables_.reload(change);
      table = tables_.find(change);
    }
    planner_.drop_untyped_nulls(change, *row_, table);
  }
  if (table == nullptr || !planner_.plan(change, *row_, table).is_empty()) tables_.adapt(change, *row_);
}

void RowPreparer::choose_upsert_key(const Record& record, RowChange& change) {
  if (const PlannedTable* const table = tables_.find(change)) {
    key_ = table->key_names();
  } else {
    key_ = planner_.new_key(change, *row_);
    for (std::string& name : key_) {
      if (!database_.names.is_possible(name)) name = database_.names.replacement(name);
    }
  }
  if (!key_.empty()) return;
  upserts::reject_hidden_key(record);
  const bool is_native = !row_->is_declared && settings_.create_tables && row_->has_native_types() && !record.has_key();
  if (is_native) row_->check_native_types();
  const bool lacks_key = is_native ? row_->native_key.empty() : row_->is_declared && row_->key.empty();
  // A database's row with a record key comes from a table that has a key.
  const bool is_keyless = lacks_key && !record.is_tombstone() && !(row_->is_from_database && record.has_key());
  if (!is_keyless && tables_.find(change) == nullptr) throw ConfigError("/key_columns", "creating a table for upserts needs `key_columns`");
  if (!row_->key.empty()) keyless_.refuse_keyed_rows(change.table);
  keyless_.admit(is_keyless ? row_ : nullptr, change.table);
  change.operation = ChangeOperation::kInsert;
}

void RowPreparer::adapt_without_record_key(RowChange& change, std::size_t fields) {
  const std::vector<Field> added(change.values.begin() + static_cast<std::ptrdiff_t>(fields), change.values.end());
  std::vector<Field> match = std::exchange(change.match, {});
  change.values.resize(fields);
  adapt_table(change);
  change.values.insert(change.values.end(), added.begin(), added.end());
  change.match = std::move(match);
}

std::vector<Field> RowPreparer::absent_fields(const RowChange& change) {
  if (!whole_row_.is_set() || change.operation != ChangeOperation::kUpsert) return {};
  if (!settings_.payload_column.empty() || settings_.load.has_plan()) return {};
  const PlannedTable* const table = tables_.find(change);
  if (table == nullptr) return {};
  present_.clear();
  for (const Field& field : change.values) present_.push_back(table->column(field.name));
  std::ranges::sort(present_);
  std::vector<Field> absent;
  for (const Column* const column : table->optional_columns()) {
    if (std::ranges::binary_search(present_, column) || !whole_row_.covers(column->name)) continue;
    absent.push_back({.name = *absent_names_.insert(column->name).first, .value = null_});
  }
  return absent;
}

bool RowPreparer::prepare(const Record& record, RowChange& change) {
  const ReservedColumns::Test is_reserved = [&](std::string_view name) { return tables_.is_reserved(change, name); };
  const bool is_event = settings_.mode == Mode::kCdc;
  row_ = is_event ? &describer_.describe(change) : &describer_.describe(record, change.values);
  if (!is_event) names_.rename(change, database_.names);
  if (reserved_.rename(change, is_reserved)) row_ = &describer_.rename_last(is_reserved, unreserved_name);
  if (is_event) {
    // A null has no type, so a derived column awaits its first value, unless the event's schema describes it.
    std::erase_if(change.values, [&](const Field& field) {
      if (change.derived.empty() || !field.is_derived || !field.value.is_null() || row_->find_native(field.name) != nullptr) return false;
      const PlannedTable* const table = tables_.find(change);
      return table == nullptr || table->column(field.name) == nullptr;
    });
    const bool has_types = planner_.rules().copies_source_table || row_->native_types == rows::NativeTypes::kFields;
    if (has_types && change.operation != ChangeOperation::kTruncate) adapt_table(change);
    return true;
  }
  if (database_.renames_reserved_tables && row_->is_declared_by_source && is_system_column(change.table))
    change.table = system_column_replacement(change.table);
  tables_.match_names(change);
  if (!settings_.follow_description) {
    key_ = settings_.key_columns;
    for (std::string& name : key_) {
      if (is_reserved(name)) name = unreserved_name(name);
    }
  } else {
    key_ = row_->key;
  }
  // The key alone would create a table without its other columns.
  if (record.is_tombstone() && tables_.find(change) == nullptr) {
    static_cast<void>(order_.admit(record, change, key_));
    return false;
  }
  const bool plans_record_key = settings_.infer_types || (database_.plans_record_key && !key_.empty());
  if (key_.empty() && settings_.mode == Mode::kUpsert) choose_upsert_key(record, change);
  if (settings_.mode != Mode::kInsert) upserts::reject_hidden_key(record, key_);
  whole_row_.read(record);
  if (record.is_tombstone()) whole_row_.check_tombstone(record, key_, decoder_.record_error());
  const std::size_t fields = change.values.size();
  if (!settings_.follow_description || change.operation != ChangeOperation::kInsert) {
    for (const std::string& name : key_) decoder_.add_key(record, name, key_.size() == 1 && !settings_.follow_description);
  }
  if (!order_.admit(record, change, key_)) return false;
  if (record.is_tombstone()) return true;
  const std::size_t key_fields = plans_record_key ? 0 : change.values.size() - fields;
  const auto adapt = [&] { key_fields == 0 ? adapt_table(change) : adapt_without_record_key(change, change.values.size() - key_fields); };
  adapt();
  std::vector<Field> absent = absent_fields(change);
  // Someone may have given a column a default, which protects its values.
  if (!absent.empty() && reloaded_.emplace(change.schema, change.table).second) {
    tables_.reload(change);
    adapt();
    absent = absent_fields(change);
  }
  change.values.insert(change.values.end(), absent.begin(), absent.end());
  return true;
}

}  // namespace sluice::sql
