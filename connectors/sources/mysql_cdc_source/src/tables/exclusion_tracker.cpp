// SPDX-License-Identifier: Apache-2.0
#include "tables/exclusion_tracker.hpp"

#include <algorithm>

namespace sluice::mysql_cdc {

ExclusionTracker::Pointer ExclusionTracker::remembered(const TableName& name) const {
  const auto& tables = state_.capture->uncaptured;
  const auto found = std::ranges::find(tables, name, &TableState::name);
  return found == tables.end() ? nullptr : *found;
}

void ExclusionTracker::forget(const TableName& name) {
  if (const Pointer table = remembered(name)) std::erase(state_.edit().uncaptured, table);
}

void ExclusionTracker::remember(const TableState& table) {
  forget(table.name);
  if (!selection_.has_exclusions(table) && (table.withheld_as.table.empty() || selection_.selects(table.name))) return;
  state_.put_uncaptured({.name = table.name,
                         .notes = table.notes,
                         .former_names = table.former_names,
                         .excluded = table.excluded,
                         .withheld_as = table.withheld_as});
}

TableName ExclusionTracker::withheld_name(const TableName& name) const {
  if (selection_.excludes_table(name)) return name;
  const Pointer known = find(name);
  if (known && !known->withheld_as.table.empty()) return known->withheld_as;
  const TableName original = original_of_shadow(state_, name);
  return !original.table.empty() && selection_.excludes_table(original) ? original : TableName{};
}

void ExclusionTracker::withhold(const TableName& name, const TableName& excluded) {
  if (excluded.table.empty() || selection_.excludes_table(name)) return;
  if (state_.table(name)) return state_.update(name, [&](TableState& t) { t.withheld_as = excluded; });
  const Pointer known = remembered(name);
  TableState table = known ? *known : TableState{.name = name};
  table.withheld_as = excluded;
  remember(table);
}

ExclusionTracker::Pointer ExclusionTracker::find(const TableName& name) const {
  if (name.table.empty()) return nullptr;
  if (Pointer known = state_.table(name)) return known;
  return selection_.selects(name) ? std::make_shared<const TableState>(TableState{.name = name}) : remembered(name);
}

// pt-online-schema-change does not use LIKE, so only the name tells. It prepends underscores until the name is free.
TableName original_of_shadow(const State& state, const TableName& shadow) {
  if (!shadow.table.starts_with('_') || !(shadow.table.ends_with("_new") || shadow.table.ends_with("_gho"))) return {};
  TableName name{shadow.database, shadow.table.substr(0, shadow.table.rfind('_')).erase(0, 1)};
  while (name.table.starts_with('_') && !state.table(name)) name.table.erase(0, 1);
  return name;
}

void ExclusionTracker::inherit(TableState& table, const TableState& from) const {
  const auto add_name = [&](const TableName& name) {
    if (selection_.adds_exclusions(name, table)) table.former_names.push_back(name);
  };
  add_name(from.name);
  std::ranges::for_each(from.former_names, add_name);
  for (const auto& [column, note] : from.notes) {
    if (!note.excluded_as.empty()) table.notes.try_emplace(column, note).first->second.excluded_as = note.excluded_as;
  }
  if (from.excluded.size() > table.excluded.size()) table.excluded = from.excluded;
}

void ExclusionTracker::arrive(const TableName& name, const Pointer& origin) {
  const Pointer predecessor = remembered(name);
  forget(name);
  if (selection_.selects(name)) {
    state_.update(name, [&](TableState& t) {
      // An origin under the same entries has traced the columns further than the last table of this name.
      if (predecessor && (!origin || selection_.adds_exclusions(name, *origin))) inherit(t, *predecessor);
      if (origin) inherit(t, *origin);
    });
  } else if (origin) {
    TableState copy{.name = name};
    inherit(copy, *origin);
    remember(copy);
  }
}

void ExclusionTracker::replace(const TableState& previous, const Pointer& origin) {
  remember(previous);
  state_.update(previous.name, [](TableState& t) {
    for (auto& [column, note] : t.notes) note.excluded_as.clear();
    t.former_names.clear();
    t.excluded.clear();
  });
  arrive(previous.name, origin);
}

void ExclusionTracker::apply_unselected(const Effect& effect) {
  using Kind = Effect::Kind;
  const TableName& name = effect.table;
  if (effect.kind == Kind::kDrop || (effect.kind == Kind::kRename && effect.new_name != name)) forget(name);
  if (effect.kind == Kind::kCreate && !(effect.may_exist && remembered(name))) arrive(name, find(effect.like));
  if (effect.columns.empty()) return;
  if (!remembered(name)) arrive(name, find(original_of_shadow(state_, name)));
  if (const Pointer known = remembered(name)) {
    TableState altered = *known;
    trace_columns(altered, effect.columns, /*commit=*/0, selection_);
    remember(altered);
  }
}

}  // namespace sluice::mysql_cdc
