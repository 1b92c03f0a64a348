// SPDX-License-Identifier: Apache-2.0
// The part of TableTracker that makes a RowMapping.
#include <algorithm>

#include "table_tracker.hpp"

namespace sluice::postgres {
namespace {

// The approximate cost of an observation, in look-ups of one table.
constexpr std::size_t kLookupsPerObservation = 16;
constexpr std::size_t kListedTablesPerLookup = 16;

// Like read_attributes. Returns false if the table lacks one of the columns.
bool copy_attributes(const TableDefinition& table, std::vector<SourceColumn>& columns) {
  for (SourceColumn& column : columns) {
    const auto found = std::ranges::find(table.columns, column.name, &SourceColumn::name);
    if (found == table.columns.end()) return false;
    column.not_null = found->not_null;
    column.collation = found->collation;
  }
  return true;
}

}  // namespace

std::shared_ptr<ColumnTypes> TableTracker::complete_columns(std::vector<SourceColumn>& columns, Oid table, Transaction transaction) {
  const auto latest = latest_->tables.find(table);
  const bool is_observed = latest != latest_->tables.end() && latest_->visibility.sees(transaction);
  if (config_.full_schema && !config_.is_debezium() && !(is_observed && copy_attributes(*latest->second, columns))) {
    ++single_lookups_;
    read_attributes(columns, sql_, table);
  }
  return is_observed ? latest->second->types : nullptr;
}

RowMapping TableTracker::resolve(const StreamedRelation& relation, Transaction transaction) {
  // One observation describes the tables of all transactions that are waiting in the stream.
  if (single_lookups_ >= kLookupsPerObservation + (latest_->existing.size() / kListedTablesPerLookup)) receive(catalog_.observe(state_));
  const Oid oid = relation.name.oid;
  if (!is_captured(relation.name, transaction)) return {};
  Shape shape;
  std::optional<Numbers> ids;
  Numbers key_order;
  if (state_.table(oid)) {
    facts_[oid].last_relation = transaction;
    ids = identify_columns(relation, transaction, shape);
    const auto latest = latest_->tables.find(oid);
    if (latest != latest_->tables.end() && latest->second->blocked && state_.table(oid)->step == TableState::Step::kWaiting) ids.reset();
    if (latest != latest_->tables.end() && latest->second->shape.key == shape.key) key_order = latest->second->key_order;
  }
  const bool may_leak = state_.table(oid) && !state_.table(oid)->unmet_exclusions.empty();
  RowMapping mapping{.layout = {}, .kept = {}, .withheld = may_leak || (!ids && !shape.excluded.empty())};
  std::vector<SourceColumn> columns;
  Numbers kept_ids;
  std::map<std::int64_t, std::string> newly_excluded;
  for (std::size_t i = 0; i < relation.columns.size(); ++i) {
    SourceColumn column = relation.columns[i];
    const bool excluded = ids && shape.excluded.contains((*ids)[i]);
    if (const std::string* const entry = catalog_.selection().excluding(relation.name, column.name); excluded || entry != nullptr) {
      if (ids && !excluded) newly_excluded[(*ids)[i]] = *entry;
      mapping.withheld = mapping.withheld || (!excluded && state_.table(oid));
      continue;
    }
    if (ids) kept_ids.push_back((*ids)[i]);
    column.key = ids ? std::ranges::binary_search(shape.key, kept_ids.back()) : column.key && !relation.full_identity;
    if (ids) column.key_position = cdc::key_position(key_order, kept_ids.back());
    columns.push_back(std::move(column));
    mapping.kept.push_back(i);
  }
  if (!ids && relation.full_identity) mark_key(columns, key_columns(sql_, oid));
  const std::shared_ptr<ColumnTypes> types = complete_columns(columns, oid, transaction);
  if (ids) mapping.enums = enum_columns(oid, kept_ids);
  keep_excluded(oid, newly_excluded);
  if (mapping.withheld) reread(oid, "its excluded columns changed");
  mapping.layout = {.name = relation.name,
                    .format = RowFormat(columns, sql_, types.get()),
                    .column_ids = ids && !mapping.withheld ? std::optional(kept_ids) : std::nullopt,
                    .columns = columns};
  if (const auto latest = latest_->tables.find(oid); latest != latest_->tables.end()) {
    add_generated_columns(*latest->second, *mapping.layout);
    if (config_.avoids_snapshots()) mapping.defaults = BulkChanges::due_defaults(*state_.table(oid), *latest->second, *mapping.layout);
  }
  events_.prepare(*mapping.layout);
  return mapping;
}

std::vector<EnumColumn> TableTracker::enum_columns(Oid table, const Numbers& ids) const {
  std::map<std::size_t, EnumColumn> columns;
  const auto latest = latest_->tables.find(table);
  if (latest == latest_->tables.end()) return {};
  for (const TableDefinition::Member& member : latest->second->members) {
    const auto position = static_cast<std::size_t>(std::ranges::find(ids, member.label_of) - ids.begin());
    if (position == ids.size()) continue;
    EnumColumn& column = columns.try_emplace(position, EnumColumn{.position = position, .nested = member.nested}).first->second;
    if (member.oid <= state_.table(table)->shape->newest_member) column.labels.insert(member.state);
  }
  std::vector<EnumColumn> list;
  list.reserve(columns.size());
  for (auto& [position, column] : columns) list.push_back(std::move(column));
  return list;
}

}  // namespace sluice::postgres
