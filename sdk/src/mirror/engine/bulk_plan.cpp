// SPDX-License-Identifier: Apache-2.0
#include "bulk_plan.hpp"

#include <algorithm>

namespace sluice::mirror {
namespace {

// A reload leaves the rows of a table with a key current.
bool has_current_rows(const TrackedTable& table) {
  const bool has_key = std::ranges::any_of(table.columns, &TrackedColumn::key);
  return table.incomplete.empty() && !table.loading && !table.frozen && (has_key || !table.reloading);
}

bool rename_for_target(const TrackedTable& table, std::string& name) {
  const auto column = std::ranges::find(table.columns, name, &TrackedColumn::name);
  if (column != table.columns.end()) name = column->target_name();
  return column != table.columns.end();
}

bool rename_for_target(const TrackedTable& table, std::vector<std::string>& names) {
  return std::ranges::all_of(names, [&](std::string& name) { return rename_for_target(table, name); });
}

}  // namespace

// Only the events of one topic are applied in the source's order.
const TrackedTable* BulkPlanner::find(const TrackedTable& neighbour, const std::string& id) {
  if (id == neighbour.id) return &neighbour;
  const auto is_it = [&](const TrackedTable& table) {
    return table.id == id && table.origin == neighbour.origin && table.topic == neighbour.topic && table.job == neighbour.job &&
           !table.retired && !table.refused && table.held.empty();
  };
  const TrackedTable*& found = found_[id];
  if (found != nullptr && is_it(*found)) return found;
  for (const auto& [key, listed] : tables_.current(id)) {
    // The other keys belong to tables that may share their target.
    if (is_it(listed) && key == listed.target.label() && is_it(tables_.lock(key))) return found = &tables_.lock(key);
  }
  return nullptr;
}

std::optional<BulkOperation> BulkPlanner::plan(const TrackedTable& table, cdc::BulkChange change, bool was_queued) {
  std::vector<const TrackedTable*> tables{&table};
  for (cdc::BulkChange::Reference& step : change.path) {
    const TrackedTable* const referenced = find(table, step.table);
    if (referenced == nullptr || !has_current_rows(*referenced) || (was_queued && referenced != &table)) return std::nullopt;
    if (step.recursive && referenced != tables.back()) return std::nullopt;
    if (!rename_for_target(*tables.back(), step.columns) || !rename_for_target(*referenced, step.referenced)) return std::nullopt;
    tables.push_back(referenced);
  }
  for (cdc::BulkChange::Term& term : change.terms) {
    if (!rename_for_target(*tables.back(), term.column)) return std::nullopt;
  }
  for (cdc::ColumnValue& value : change.values) {
    if (!rename_for_target(table, value.column)) return std::nullopt;
  }
  return BulkOperation{.change = std::move(change), .tables = std::move(tables)};
}

}  // namespace sluice::mirror
