// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/row_preparer.hpp"

#include <algorithm>
#include <utility>

#include <sluice/change/column_options.hpp>

#include "connectors/lib/sql/mirror/mirror.hpp"
#include "connectors/lib/sql/row_origin.hpp"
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

const TableSchema* RowPreparer::read_description(const Record& record, const RowChange& change) {
  if (!settings_.follow_description && (!settings_.create_tables || !settings_.payload_column.empty())) return nullptr;
  const bool copies_source_table = planner_.rules().copies_source_table;
  if (header_or_empty(record, cdc::kTableSchemaHeader).empty()) {
    if (copies_source_table && !change.source_columns.empty()) return nullptr;
    const auto has_field = [&](std::string_view name) { return std::ranges::count(change.values, name, &Field::name) > 0; };
    // A database's columns describe the rows inside an envelope.
    const bool may_be_envelope =
        copies_source_table ? !header_or_empty(record, cdc::kConnectColumnsHeader).empty() : !record.headers().empty();
    if (may_be_envelope && has_field("op") && has_field("source")) return nullptr;
  }
  return settings_.native_types && !copies_source_table ? schemas_.read_closest(record) : schemas_.read(record);
}

void RowPreparer::adapt_table(RowChange& change) {
  if (!settings_.create_tables || settings_.load.has_plan()) return;
  const PlannedTable* table = tables_.find(change);
  if (planner_.has_untyped_null(change, source_.declared, table)) {
    // Someone may have added the column, and the null must then replace its value.
    if (table != nullptr && reloaded_.emplace(change.schema, change.table).second) {
      tables_.reload(change);
      table = tables_.find(change);
    }
    planner_.drop_untyped_nulls(change, source_.declared, table);
  }
  if (table == nullptr || !planner_.plan(change, source_.declared, table, source_.may_widen).is_empty()) tables_.adapt(change, source_);
}

void RowPreparer::choose_upsert_key(const Record& record, RowChange& change) {
  if (const PlannedTable* const table = tables_.find(change)) {
    key_ = table->key_names();
  } else {
    key_ = planner_.new_key(change, source_.declared);
    for (std::string& name : key_) {
      if (!database_.names.is_possible(name)) name = database_.names.replacement(name);
    }
  }
  if (!key_.empty()) return;
  upserts::reject_hidden_key(record);
  const TableSchema* described = source_.declared;
  if (described == nullptr && settings_.create_tables && !change.source_columns.empty() && !record.has_key())
    described = schemas_.read(record);
  if (record.is_tombstone() || (described != nullptr && std::ranges::any_of(described->columns, &TableColumn::key))) described = nullptr;
  // A database's row with a record key comes from a table that has a key.
  if (described != nullptr && described->has_database_text && record.has_key()) described = nullptr;
  if (described == nullptr && tables_.find(change) == nullptr)
    throw ConfigError("/key_columns", "creating a table for upserts needs `key_columns`");
  keyless_.admit(described, change.table);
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

bool RowPreparer::prepare(const Record& record, RowChange& change) {
  source_ = {};
  const ReservedColumns::Test is_reserved = [&](std::string_view name) { return tables_.is_reserved(change, name); };
  if (settings_.mode == Mode::kCdc) {
    reserved_.rename(change, nullptr, is_reserved);
    const bool has_types = planner_.rules().copies_source_table || has_debezium_schema(change);
    if (has_types && change.operation != ChangeOperation::kTruncate) adapt_table(change);
    return true;
  }
  if (!settings_.payload_column.empty()) change.source_columns = {};
  source_.declared = names_.rename(change, read_description(record, change), database_.names);
  source_.declared = reserved_.rename(change, source_.declared, is_reserved);
  if (database_.renames_reserved_tables && is_system_column(change.table) && source_.declared != nullptr &&
      !header_or_empty(record, cdc::kTableSchemaHeader).empty())
    change.table = system_column_replacement(change.table);
  // Before edition 3, PostgreSQL follows only the types that a source declares, and not those of a decoder.
  if (source_.declared != nullptr && !planner_.rules().follows_values)
    source_.may_widen = !header_or_empty(record, cdc::kTableSchemaHeader).empty();
  if (settings_.follow_description) source_.column_options = header_or_empty(record, cdc::kColumnOptionsHeader);
  tables_.match_names(change);
  if (!settings_.follow_description) {
    key_ = settings_.key_columns;
    for (std::string& name : key_) {
      if (is_reserved(name)) name = unreserved_name(name);
    }
  } else {
    key_ = key_names(source_.declared->columns);
  }
  // The key alone would create a table without its other columns.
  if (record.is_tombstone() && tables_.find(change) == nullptr) {
    static_cast<void>(order_.admit(record, change, key_));
    return false;
  }
  const bool plans_record_key = settings_.infer_types || (database_.plans_record_key && !key_.empty());
  if (key_.empty() && settings_.mode == Mode::kUpsert) choose_upsert_key(record, change);
  if (settings_.mode != Mode::kInsert) upserts::reject_hidden_key(record, key_);
  const std::size_t fields = change.values.size();
  if (!settings_.follow_description || change.operation != ChangeOperation::kInsert) {
    for (const std::string& name : key_) decoder_.add_key(record, name, key_.size() == 1 && !settings_.follow_description);
  }
  if (!order_.admit(record, change, key_)) return false;
  if (record.is_tombstone()) return true;
  plans_record_key || change.values.size() == fields ? adapt_table(change) : adapt_without_record_key(change, fields);
  return true;
}

}  // namespace sluice::sql
