// SPDX-License-Identifier: Apache-2.0
#include "migration.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::mirror {
namespace {

using ChangeKind = ColumnChange::Kind;

std::string column_list(const std::set<std::string>& names) {
  return names.empty() ? "none" : fmt::format("({})", fmt::join(names, ", "));
}

void take_type(TrackedColumn& column, const TrackedColumn& wanted) {
  column.type = wanted.type;
  column.modifier = wanted.modifier;
  column.base_type = wanted.base_type;
  column.base_modifier = wanted.base_modifier;
  column.details = wanted.details;
  column.is_derived = wanted.is_derived;
}

}  // namespace

Migration::Migration(Workspace& work, const Wanted& wanted, TableFacts facts)
    : work_(work),
      wanted_(wanted),
      name_(wanted.copy.target),
      facts_(std::move(facts)),
      layout_(work.layouts.get(name_)),
      is_traced_(!wanted.source_id.empty()),
      is_first_(!layout_.is_known) {}

// After a rename of the table, the event that began a change may never be repeated.
void Migration::finish_interrupted_change() {
  const auto renamed = std::ranges::find(layout_.columns, layout_.renames_from, &TrackedColumn::name);
  const bool was_renaming = !layout_.renames_to.empty() && renamed != layout_.columns.end();
  if (!facts_.columns) {
    if (was_renaming) move_values(*renamed, std::string(layout_.renames_to));
    return;
  }
  if (layout_.is_outdated || !is_traced_) return;
  const auto has = [&](const std::string& name) { return std::ranges::count(*facts_.columns, name) > 0; };
  // The plan adopts a column that the source still has under the new name.
  const auto is_stray = [&](std::int64_t id, const std::string& name) {
    const auto wanted = std::ranges::find(wanted_.columns, id, &TrackedColumn::id);
    return has(name) && std::ranges::count(layout_.columns, name, &TrackedColumn::name) == 0 &&
           (wanted == wanted_.columns.end() || wanted->name != name);
  };
  if (was_renaming && !has(renamed->name) && is_stray(renamed->id, layout_.renames_to)) renamed->name = layout_.renames_to;
  for (const TrackedColumn& added : layout_.adds) {
    if (std::ranges::count(layout_.columns, added.id, &TrackedColumn::id) == 0 && is_stray(added.id, added.name))
      layout_.columns.push_back(added);
  }
}

void Migration::run() {
  finish_interrupted_change();
  match_columns();
  const auto describe = [&](const std::vector<TrackedColumn>& columns) {
    std::vector<PlanColumn> described;
    for (const TrackedColumn& column : columns) {
      const TrackedColumn* const source = source_of(column);
      const std::int64_t position = source == nullptr ? 0 : source - wanted_.columns.data() + 1;
      described.push_back(
          {.name = column.name, .type = layout_.table_column(column).type, .key = column.key, .id = is_traced_ ? column.id : position});
    }
    return described;
  };
  const std::vector<PlanColumn> before = describe(layout_.columns);
  const std::vector<PlanColumn> after = describe(wanted_.columns);
  const FoundTable found = found_table();
  const bool creates = work_.options.create_tables;
  const bool migrates = work_.options.follow_migrations && is_traced_;
  const ColumnPlan planned = plan(
      before, after, found, {.may_add = creates, .may_retype = creates, .follows = true, .may_drop = migrates, .may_rename = migrates});
  for (const ColumnStep& step : planned.steps) {
    if (step.kind == ColumnStep::Kind::kAddKey) refuse_key();
    if (step.kind != ColumnStep::Kind::kRename || !step.is_refused || !facts_.columns) continue;
    throw TransientError("mirror.held", fmt::format("the source has renamed column {} to {}", step.old_name, step.name),
                         {.hint = fmt::format("Rename it in table {}, or set `follow_migrations`.", name_)});
  }
  for (const ColumnStep& step : planned.steps) {
    using enum ColumnStep::Kind;
    if (step.kind == kDrop || (step.kind == kAbandon && is_traced_)) drop(step);
    if (step.kind == kRename || step.kind == kAdopt || step.kind == kAdd) step.old_name.empty() ? add(step) : rename(step);
    if (step.kind == kRetype) retype(step);
  }
  for (TrackedColumn& column : layout_.columns) {
    const TrackedColumn* const source = source_of(column);
    if (source != nullptr) take_type(column, *source);
    if (!wanted_.columns.empty()) column.key = source != nullptr && source->key;
  }
  layout_.is_known = true;
  layout_.moved_to.clear();
  layout_.end_change();
  layout_.source = wanted_.copy.source;
  layout_.topic = wanted_.topic;
  save();
}

// The ids of another source table mean nothing.
void Migration::match_columns() {
  if (!is_traced_) return;
  const bool is_same_table = std::exchange(layout_.source_id, wanted_.source_id) == wanted_.source_id;
  for (TrackedColumn& column : layout_.columns) {
    if (!is_same_table || column.is_derived) column.id = 0;
  }
  for (TrackedColumn& column : layout_.columns) {
    const auto same = std::ranges::find(wanted_.columns, column.name, &TrackedColumn::name);
    if (column.id == 0 && same != wanted_.columns.end() && std::ranges::count(layout_.columns, same->id, &TrackedColumn::id) == 0) {
      column.id = same->id;
    }
  }
}

const TrackedColumn* Migration::source_of(const TrackedColumn& column) const {
  const auto found = std::ranges::find_if(
      wanted_.columns, [&](const TrackedColumn& source) { return is_traced_ ? source.id == column.id : source.name == column.name; });
  return found == wanted_.columns.end() ? nullptr : &*found;
}

const TrackedColumn& Migration::wanted_by(const ColumnStep& step) const {
  return *std::ranges::find(wanted_.columns, step.wanted->name, &TrackedColumn::name);
}

// A target without a schema has the columns that were written to it.
FoundTable Migration::found_table() const {
  FoundTable found;
  if (facts_.columns) {
    for (const std::string& name : *facts_.columns) found.columns.push_back({.name = name});
  } else {
    for (const TrackedColumn& column : layout_.columns) found.columns.push_back({.name = column.name});
  }
  if (facts_.key) found.keys.push_back({.columns = {facts_.key->begin(), facts_.key->end()}, .is_primary = true});
  return found;
}

void Migration::refuse_key() {
  std::set<std::string> wanted;
  for (const TrackedColumn& column : wanted_.columns) {
    if (column.key) wanted.insert(column.name);
  }
  if (facts_.key) {
    const std::set<std::string> actual(facts_.key->begin(), facts_.key->end());
    // The operator has created the table again.
    if (actual == wanted && (is_first_ || (!work_.options.follow_migrations && work_.is_empty(work_.layouts.live(name_))))) return;
    throw TransientError(std::string(kValuesLost),
                         fmt::format("the key of table {} is {}, but the source's is {}", name_, column_list(actual), column_list(wanted)));
  }
  if (is_first_) return;
  std::set<std::string> known;  // under their new names
  for (const TrackedColumn& column : layout_.columns) {
    const TrackedColumn* const source = source_of(column);
    if (column.key) known.insert(source == nullptr ? column.name + " (dropped)" : source->name);
  }
  const std::string reason = fmt::format("its key has changed from {} to {}", column_list(known), column_list(wanted));
  if (wanted_.can_reload) throw TransientError(std::string(kValuesLost), reason);
  mark(kIncompleteCode, reason);
}

void Migration::drop(const ColumnStep& step) {
  const auto column = std::ranges::find(layout_.columns, step.name, &TrackedColumn::name);
  if (step.kind == ColumnStep::Kind::kDrop) {
    alter({.kind = ChangeKind::kDrop, .before = layout_.table_column(*column)});
  } else if (step.found != nullptr) {
    mark(kColumnsChangedCode, fmt::format("the source has dropped column {}, and `follow_migrations` is off", step.name));
  }
  layout_.columns.erase(column);
  save();
}

void Migration::rename(const ColumnStep& step) {
  TrackedColumn& column = *std::ranges::find(layout_.columns, step.before->id, &TrackedColumn::id);
  const bool migrates = work_.options.follow_migrations;
  if (!migrates && (step.loses_values || step.is_refused)) {
    mark(kColumnsChangedCode,
         fmt::format("the source has renamed column {} to {}, and `follow_migrations` is off", column.name, step.name));
  } else if (step.loses_values) {
    mark(kIncompleteCode, fmt::format("column {} was renamed to {}, which the target already had", column.name, step.name));
  } else if (step.kind == ColumnStep::Kind::kRename) {
    move_values(column, step.name);
  }
  column.name = step.name;
  // Otherwise two columns may share a name until all have their new ones.
  if (migrates) save();
}

void Migration::move_values(TrackedColumn& column, const std::string& name) {
  TrackedColumn renamed = column;
  renamed.name = name;
  if (work_.atomicity != Atomicity::kTransaction) {
    work_.barrier(name_);
    layout_.renames_from = column.name;
    layout_.renames_to = name;
  }
  try {
    alter({.kind = ChangeKind::kRename, .before = layout_.table_column(column), .after = layout_.table_column(renamed)});
  } catch (const OutcomeError& error) {
    // After any other error, some rows may already have the new name.
    if (error.outcome().code != kValuesLost || layout_.renames_to.empty()) throw;
    layout_.renames_from = layout_.renames_to = {};
    save();
    throw;
  }
  layout_.renames_from = layout_.renames_to = {};
  column = std::move(renamed);
  save();
}

void Migration::add(const ColumnStep& step) {
  const TrackedColumn& wanted = wanted_by(step);
  const bool is_missing = step.kind == ColumnStep::Kind::kAdd && facts_.columns;
  if (is_missing && step.is_refused) {
    throw TransientError("mirror.held", fmt::format("table {} has no column {}", name_, wanted.name),
                         {.hint = "Add it, or set `create_tables`."});
  }
  if (is_missing && (step.before != nullptr || (is_first_ && is_traced_ && !wanted_.was_loaded))) {
    mark(kIncompleteCode, fmt::format("its rows were written without column {}", wanted.name));
  }
  const bool adds = is_missing || (!facts_.columns && !is_first_ && work_.options.create_tables);
  if (is_missing && work_.atomicity != Atomicity::kTransaction) {
    work_.barrier(name_);
    layout_.adds = {wanted};
  }
  if (adds) alter({.kind = ChangeKind::kAdd, .after = layout_.table_column(wanted)});
  if (is_missing) layout_.adds.clear();
  if (step.before == nullptr) {
    // The live table can have a column that its staging table lacks, such as one of originals.
    if (!adds && facts_.columns && layout_.has_staging && !wanted_.refills) {
      save();
      work_.barrier(name_);
      work_.target.alter(work_.layouts.staging(name_), {.kind = ChangeKind::kAdd, .after = layout_.table_column(wanted)});
    }
    layout_.columns.push_back(wanted);
    if (!is_traced_) layout_.columns.back().id = 0;
  } else if (adds && step.before->type != step.type) {
    retype(step);  // a staging table may still have the column
  }
  if (adds) save();
}

void Migration::retype(const ColumnStep& step) {
  TrackedColumn& column = *std::ranges::find(layout_.columns, step.name, &TrackedColumn::name);
  alter({.kind = ChangeKind::kRetype, .before = layout_.table_column(column), .after = layout_.table_column(wanted_by(step))});
  take_type(column, wanted_by(step));
  save();
}

void Migration::alter(const ColumnChange& change) {
  save();
  work_.barrier(name_);
  if (!layout_.is_outdated) work_.target.alter(work_.layouts.live(name_), change);
  // A new snapshot replaces the staging table.
  if (layout_.has_staging && !wanted_.refills) work_.target.alter(work_.layouts.staging(name_), change);
}

// Tables that share a target take turns as its last writer, which needs no barrier.
void Migration::save() {
  const std::vector<TrackedColumn>& stored = work_.layouts.get(name_).columns;
  if (!std::ranges::equal(stored, layout_.columns, &TrackedColumn::same_source)) work_.barrier(name_);
  work_.layouts.save(name_, layout_);
}

// A snapshot rewrites every row, and an empty table has none to be wrong.
void Migration::mark(const char* code, const std::string& reason) {
  if (wanted_.refills) return;
  work_.barrier(name_);
  if (work_.is_empty(work_.layouts.live(name_))) return;
  Mark found = Marks::incomplete(wanted_.copy, reason);
  found.code = code;
  work_.mark_at_once(std::move(found));
}

}  // namespace sluice::mirror
