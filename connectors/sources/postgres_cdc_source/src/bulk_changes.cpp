// SPDX-License-Identifier: Apache-2.0
#include "bulk_changes.hpp"

#include <algorithm>

namespace sluice::postgres {
namespace {

using Bounds = std::vector<PartitionBound>;
using Test = cdc::BulkChange::Term::Test;

constexpr int kDetachInvalidationVersion = 150000;
constexpr std::size_t kRecordsPerPartitionMax = 1000;
constexpr const char* kUnplacedRemoval = "it lost a partition, and another one has rows within its bounds";

bool lists(const Numbers& numbers, std::int64_t number) {
  return std::ranges::count(numbers, number) > 0;
}

// The number of columns if the layout lacks it.
std::size_t position_in(const TableLayout& layout, std::int64_t number) {
  return layout.column_ids ? static_cast<std::size_t>(std::ranges::find(*layout.column_ids, number) - layout.column_ids->begin())
                           : layout.columns.size();
}

cdc::ColumnValue column_value(const TableLayout& layout, std::int64_t number, const std::optional<std::string>& text) {
  const std::size_t position = position_in(layout, number);
  return {.column = layout.columns.at(position).name,
          .value = layout.format.value(position, text ? Cell{.kind = Cell::Kind::kText, .text = *text} : Cell())};
}

cdc::BulkChange update_to(const TableLayout& layout, const Defaults& defaults) {
  cdc::BulkChange change;
  for (const auto& [number, text] : defaults) change.values.push_back(column_value(layout, number, text));
  return change;
}

// One record for each value of a list, because a record's terms must all hold.
std::vector<cdc::BulkChange> removals_of(const TableLayout& layout, const Bounds& bounds) {
  std::vector<cdc::BulkChange> changes{{.kind = cdc::BulkChange::Kind::kTruncate}};
  for (const PartitionBound& bound : bounds) {
    const auto add_term = [&](cdc::BulkChange& change, Test test, const std::optional<std::string>& text) {
      cdc::ColumnValue value = column_value(layout, bound.column, text);
      change.terms.push_back({.column = std::move(value.column), .test = test, .value = std::move(value.value)});
    };
    for (cdc::BulkChange& change : std::exchange(changes, {})) {
      if (bound.kind == PartitionBound::Kind::kList) {
        for (const auto& text : bound.values) add_term(changes.emplace_back(change), Test::kEqual, text);
        continue;
      }
      if (bound.values.at(0)) add_term(change, Test::kAtLeast, bound.values[0]);
      if (bound.values.at(1)) add_term(change, Test::kBelow, bound.values[1]);
      changes.push_back(std::move(change));
    }
  }
  return changes;
}

bool can_be_sent(const Bounds& bounds) {
  std::size_t records = 1;
  for (const PartitionBound& bound : bounds) {
    if (bound.kind == PartitionBound::Kind::kList) records *= bound.values.size();
    if (!bound.is_known() || records > kRecordsPerPartitionMax) return false;
  }
  return true;
}

// Nothing if that is uncertain.
std::optional<bool> is_within(const Bounds& bounds, const TableLayout& layout, const Tuple& row) {
  std::optional<bool> result = true;
  for (const PartitionBound& bound : bounds) {
    const std::size_t position = position_in(layout, bound.column);
    const std::optional<bool> admits = position < row.size() ? bound.admits(row[position]) : std::nullopt;
    if (admits == false) return false;
    if (!admits) result.reset();
  }
  return result;
}

// The changes of a table without a key follow the rows of its snapshot, which may have seen the partition.
bool takes_removals(const TableState& table) {
  return table.step == TableState::Step::kStreaming || (table.step != TableState::Step::kWaiting && !table.shape->key.empty());
}

// The lost partitions whose removal has not been sent. One stands for its own partitions.
std::vector<const Partition*> due_removals(const TableState& known, const TableDefinition& table) {
  std::vector<const Partition*> due;
  for (const Partition& partition : known.shape->partitions) {
    const bool has_parent = partition.parent == table.name.oid || table.has_member(partition.parent);
    if (has_parent && !table.has_member(partition.oid) && !lists(known.removed, partition.oid)) due.push_back(&partition);
  }
  return due;
}

}  // namespace

bool BulkChanges::server_misses_detaches() const {
  return PQserverVersion(sql_.get()) < kDetachInvalidationVersion;
}

bool BulkChanges::can_remove(const TableState& known, const TableDefinition& table, const Partition& partition) const {
  return config_.is_debezium() || (table.lists_partitions && can_be_sent(bounds_of(known.shape->partitions, partition.oid)));
}

std::optional<TableDefinition> BulkChanges::undo(const TableState& known, const TableDefinition& table) const {
  if (!config_.avoids_snapshots() || !takes_removals(known)) return std::nullopt;
  // A snapshot has one set of columns.
  const Numbers added = known.step == TableState::Step::kStreaming ? table.new_defaults(*known.shape) : Numbers();
  const auto is_lost = [&](const Partition& partition) { return !table.has_member(partition.oid); };
  if (added.empty() && std::ranges::none_of(known.shape->partitions, is_lost)) return std::nullopt;
  TableDefinition before = table;
  for (const std::int64_t number : added) {
    if (config_.is_debezium() || table.defaults.contains(number) || lists(known.filled, number))
      std::erase(before.with_default_for_old_rows, number);
  }
  if (!std::ranges::all_of(due_removals(known, table), [&](const Partition* lost) { return can_remove(known, table, *lost); }))
    return before;
  for (const Partition& partition : known.shape->partitions) {
    // Some of its changes may have followed the detach.
    if (!is_lost(partition) || (server_misses_detaches() && lists(known.partitions, partition.oid))) continue;
    before.members.push_back({.oid = partition.oid, .state = partition.state, .filenode = partition.filenode});
  }
  std::ranges::sort(before.members, {}, &TableDefinition::Member::oid);
  return before;
}

Defaults BulkChanges::due_defaults(const TableState& known, const TableDefinition& table, const TableLayout& layout) {
  Defaults due;
  for (const std::int64_t number : table.new_defaults(*known.shape)) {
    const std::size_t position = position_in(layout, number);
    if (position == layout.columns.size() || lists(known.filled, number)) continue;
    const auto column = static_cast<std::size_t>(std::ranges::find(table.shape.columns, number) - table.shape.columns.begin());
    // The catalog has the value in the column's present type.
    const bool is_known = table.defaults.contains(number) && table.columns.at(column).type == layout.columns[position].type;
    due[number] = is_known ? std::optional(table.defaults.at(number)) : std::nullopt;
  }
  return due;
}

void BulkChanges::note_omission(Oid table, TableState::Omitted omitted) {
  if (state_.table(table)->omitted < omitted) state_.update(table, [&](TableState& t) { t.omitted = omitted; });
}

void BulkChanges::send_rest(const TableState& known, const TableDefinition& table) {
  const std::vector<const Partition*> removals = due_removals(known, table);
  if (removals.empty() && table.new_defaults(*known.shape).empty()) return;
  if (config_.is_debezium())
    return note_omission(table.name.oid, removals.empty() ? TableState::Omitted::kDefault : TableState::Omitted::kPartition);
  TableLayout layout = layout_of(table, sql_);
  if (const Defaults defaults = due_defaults(known, table, layout); !defaults.empty())
    events_.bulk(layout, update_to(layout, defaults), events_.next_stamp());
  for (const Partition* const lost : removals) {
    for (const cdc::BulkChange& change : removals_of(layout, bounds_of(known.shape->partitions, lost->oid)))
      events_.bulk(layout, change, events_.next_stamp());
  }
}

// The server names a partition before its first change, and a default partition again after it has lost a sibling.
bool BulkChanges::may_succeed(const TableState& known, Oid partition) const {
  if (!config_.emits_bulk_changes() || known.shape->partitions.empty()) return false;
  const Partition* const listed = find_partition(known.shape->partitions, partition);
  return listed == nullptr || listed->bound.kind == PartitionBound::Kind::kDefault;
}

void BulkChanges::watch(const TableState& known, const TableDefinition& table, Oid partition) {
  const Bounds successor = bounds_of(table.shape.partitions, partition);
  for (const Partition* const lost : due_removals(known, table)) {
    Bounds bounds = bounds_of(known.shape->partitions, lost->oid);
    const auto separates = [&](const PartitionBound& bound) {
      return std::ranges::any_of(successor, [&](const PartitionBound& other) { return bound.is_disjoint_from(other); });
    };
    if (can_be_sent(bounds) && std::ranges::none_of(bounds, separates)) watched_[table.name.oid][lost->oid] = std::move(bounds);
  }
}

std::string BulkChanges::send_before(const NextChange& next, TableLayout& layout, const Defaults& defaults) {
  const Oid oid = layout.name.oid;
  std::vector<cdc::BulkChange> changes;
  if (config_.is_debezium() && !defaults.empty()) {
    note_omission(oid, TableState::Omitted::kDefault);
  } else if (!defaults.empty()) {
    if (std::ranges::any_of(defaults, [](const auto& entry) { return !entry.second; })) return "a new column has values in existing rows";
    changes.push_back(update_to(layout, defaults));
  }
  Numbers removed;
  if (const auto watched = watched_.find(oid); watched != watched_.end() && next.change != nullptr && !next.change->after.empty()) {
    for (const auto& [partition, bounds] : watched->second) {
      const std::optional<bool> within = is_within(bounds, layout, next.change->after);
      if (within == false) continue;
      // Otherwise the row may still belong to the lost partition.
      if (!within || !next.is_from_successor || !takes_removals(*state_.table(oid))) return kUnplacedRemoval;
      std::ranges::move(removals_of(layout, bounds), std::back_inserter(changes));
      removed.push_back(partition);
    }
  }
  // A replay must use the same positions. Within a transaction only one is free, and a key change takes it.
  const bool starts_transaction = next.stamp.position.index == 2;
  const bool changes_key = !changes.empty() && next.change != nullptr && !next.change->before.empty() && !next.change->after.empty() &&
                           layout.format.key(next.change->before) != layout.format.key(next.change->after);
  if (!starts_transaction && (changes.size() > 1 || changes_key))
    return removed.empty() ? "a key changed right after a column was added with a default" : kUnplacedRemoval;
  for (const cdc::BulkChange& change : changes) {
    Stamp stamp = next.stamp;
    --stamp.position.index;
    if (starts_transaction) stamp.position = events_.next_stamp().position;
    events_.bulk(layout, change, stamp);
  }
  if (defaults.empty() && removed.empty()) return "";
  for (const std::int64_t partition : removed) watched_[oid].erase(static_cast<Oid>(partition));
  state_.update(oid, [&](TableState& t) {
    for (const auto& [number, value] : defaults) t.filled.push_back(number);
    t.removed.insert(t.removed.end(), removed.begin(), removed.end());
  });
  return "";
}

}  // namespace sluice::postgres
