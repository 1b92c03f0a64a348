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

std::string temporary_name(const TrackedColumn& column) {
  return fmt::format("sluice_renaming_{}", column.id);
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

void Migration::run() {
  match_columns();
  check_key();
  if (is_traced_) {
    drop_columns();
    work_.options.follow_migrations ? rename_columns() : note_renames();
  }
  for (const TrackedColumn& wanted : wanted_.columns) {
    if (!may_have(wanted.name) || std::ranges::count(layout_.columns, wanted.name, &TrackedColumn::name) == 0) add_column(wanted);
    retype_column(*std::ranges::find(layout_.columns, wanted.name, &TrackedColumn::name), wanted);
  }
  for (TrackedColumn& column : layout_.columns) {
    const TrackedColumn* const source = source_of(column);
    if (!wanted_.columns.empty()) column.key = source != nullptr && source->key;
  }
  layout_.is_known = true;
  layout_.moved_to.clear();
  layout_.source = wanted_.copy.source;
  layout_.topic = wanted_.topic;
  save();
}

// The ids of another source table mean nothing.
void Migration::match_columns() {
  if (!is_traced_) return;
  const bool is_same_table = std::exchange(layout_.source_id, wanted_.source_id) == wanted_.source_id;
  for (TrackedColumn& column : layout_.columns) {
    if (!is_same_table) column.id = 0;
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

bool Migration::may_have(const std::string& column) const {
  return !facts_.columns || std::ranges::count(*facts_.columns, column) > 0;
}

void Migration::check_key() {
  if (wanted_.columns.empty()) return;
  std::set<std::string> wanted;
  for (const TrackedColumn& column : wanted_.columns) {
    if (column.key) wanted.insert(column.name);
  }
  std::set<std::string> known;  // under their new names
  std::set<std::string> fixed;
  for (const TrackedColumn& column : layout_.columns) {
    const TrackedColumn* const source = source_of(column);
    const std::string name = source == nullptr ? column.name + " (dropped)" : source->name;
    if (column.key) known.insert(name);
    // A crash may have come between a rename and the saving of the layout.
    const auto is_column = [&](const std::string& key) {
      if (may_have(column.name)) return key == column.name;
      return key == temporary_name(column) || (key == name && std::ranges::count(layout_.columns, key, &TrackedColumn::name) == 0);
    };
    if (facts_.key && std::ranges::any_of(*facts_.key, is_column)) fixed.insert(name);
  }
  if (facts_.key) {
    const std::set<std::string> actual(facts_.key->begin(), facts_.key->end());
    const bool is_renamed = fixed == wanted && fixed.size() == actual.size();
    if (is_renamed || (actual == wanted && (known == wanted || is_first_))) return;
    // The operator has created the table again.
    if (actual == wanted && !work_.options.follow_migrations && work_.is_empty(work_.layouts.live(name_))) return;
    throw TransientError(std::string(kValuesLost),
                         fmt::format("the key of table {} is {}, but the source's is {}", name_, column_list(actual), column_list(wanted)));
  }
  if (is_first_ || layout_.columns.empty() || known == wanted) return;
  const std::string reason = fmt::format("its key has changed from {} to {}", column_list(known), column_list(wanted));
  if (wanted_.can_reload) throw TransientError(std::string(kValuesLost), reason);
  mark(kIncompleteCode, reason);
}

void Migration::drop_columns() {
  for (std::size_t i = 0; i < layout_.columns.size();) {
    const TrackedColumn column = layout_.columns[i];
    if (source_of(column) != nullptr) {
      ++i;
      continue;
    }
    if (may_have(column.name) && work_.options.follow_migrations) {
      alter({.kind = ChangeKind::kDrop, .before = table_column(column)});
    } else if (may_have(column.name)) {
      mark(kColumnsChangedCode, fmt::format("the source has dropped column {}, and `follow_migrations` is off", column.name));
    }
    layout_.columns.erase(layout_.columns.begin() + static_cast<std::ptrdiff_t>(i));
    save();
  }
}

// Columns that exchange their names pass through a free one.
void Migration::rename_columns() {
  const auto is_renamed = [&](const TrackedColumn& column) { return source_of(column)->name != column.name; };
  const auto can_move = [&](const TrackedColumn& column) {
    return is_renamed(column) && std::ranges::count(layout_.columns, source_of(column)->name, &TrackedColumn::name) == 0;
  };
  while (std::ranges::any_of(layout_.columns, is_renamed)) {
    if (const auto free = std::ranges::find_if(layout_.columns, can_move); free != layout_.columns.end()) {
      rename(*free, source_of(*free)->name);
    } else {
      TrackedColumn& column = *std::ranges::find_if(layout_.columns, is_renamed);
      rename(column, temporary_name(column));
    }
  }
}

void Migration::rename(TrackedColumn& column, const std::string& name) {
  TrackedColumn renamed = column;
  renamed.name = name;
  if (surely_has(column.name) && surely_has(name)) {
    mark(kIncompleteCode, fmt::format("column {} was renamed to {}, which the target already had", column.name, name));
  } else if (may_have(column.name)) {
    alter({.kind = ChangeKind::kRename, .before = table_column(column), .after = table_column(renamed)});
  }
  column = std::move(renamed);
  save();
}

// The operator renames the columns.
void Migration::note_renames() {
  for (const TrackedColumn& column : layout_.columns) {
    const std::string& name = source_of(column)->name;
    if (name == column.name || may_have(name)) continue;
    throw TransientError("mirror.held", fmt::format("the source has renamed column {} to {}", column.name, name),
                         {.hint = fmt::format("Rename it in table {}, or set `follow_migrations`.", name_)});
  }
  for (TrackedColumn& column : layout_.columns) {
    const std::string& name = source_of(column)->name;
    if (name != column.name && may_have(column.name)) {
      mark(kColumnsChangedCode, fmt::format("the source has renamed column {} to {}, and `follow_migrations` is off", column.name, name));
    }
    column.name = name;
  }
}

void Migration::add_column(const TrackedColumn& wanted) {
  const bool was_known = std::ranges::count(layout_.columns, wanted.name, &TrackedColumn::name) > 0;
  const bool is_missing = !may_have(wanted.name);
  if (is_missing && !work_.options.create_tables) {
    throw TransientError("mirror.held", fmt::format("table {} has no column {}", name_, wanted.name),
                         {.hint = "Add it, or set `create_tables`."});
  }
  if (is_missing && (was_known || (is_first_ && is_traced_ && !wanted_.was_loaded))) {
    mark(kIncompleteCode, fmt::format("its rows were written without column {}", wanted.name));
  }
  const bool adds = is_missing || (!facts_.columns && !is_first_ && work_.options.create_tables);
  if (adds) alter({.kind = ChangeKind::kAdd, .after = table_column(wanted)});
  if (!was_known) {
    layout_.columns.push_back(wanted);
    if (!is_traced_) layout_.columns.back().id = 0;
  }
  if (adds) save();
}

void Migration::retype_column(TrackedColumn& column, const TrackedColumn& wanted) {
  const bool alters = column.exact_type() != wanted.exact_type() && work_.options.create_tables;
  if (alters) alter({.kind = ChangeKind::kRetype, .before = table_column(column), .after = table_column(wanted)});
  column.type = wanted.type;
  column.modifier = wanted.modifier;
  column.base_type = wanted.base_type;
  column.base_modifier = wanted.base_modifier;
  if (alters) save();
}

void Migration::alter(const ColumnChange& change) {
  save();
  work_.barrier(name_);
  if (!layout_.is_outdated) work_.target.alter(work_.layouts.live(name_), change);
  // A new snapshot replaces the staging table.
  if (layout_.has_staging && !wanted_.refills) work_.target.alter(work_.layouts.staging(name_), change);
  if (!facts_.columns) return;
  std::erase(*facts_.columns, change.before.name);
  if (change.kind != ChangeKind::kDrop) facts_.columns->push_back(change.after.name);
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
