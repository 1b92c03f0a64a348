// SPDX-License-Identifier: Apache-2.0
// TableTracker's handling of renames, and of the table swaps of gh-ost and pt-online-schema-change.
#include <algorithm>

#include <sluice/utf8.hpp>

#include "connectors/lib/net/waiting.hpp"
#include "debezium_format.hpp"
#include "tables/table_tracker.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr Duration kSwapTimeMax{60'000};
constexpr std::size_t kShadowAlterBytesMax = 16U << 10U;  // the state has a size limit

// Both tools rename the table to this name, and gh-ost can put a time before the suffix.
bool is_retired_name(const TableName& name, const TableName& table) {
  return name.table.starts_with('_') && name.table.find(table.table) != std::string::npos &&
         (name.table.ends_with("_old") || name.table.ends_with("_del"));
}

}  // namespace

void TableTracker::follow_shadow(const Effect& effect) {
  using Kind = Effect::Kind;
  if (effect.kind == Kind::kDropTrigger && effect.is_by_tool) {
    for (const TableName& name : tables_in()) {
      if (state_.table(name)->shadow.trigger == effect.trigger) state_.update(name, [](TableState& t) { t.shadow = {}; });
    }
  }
  const bool is_captured = state_.table(effect.table) != nullptr;
  const auto original = state_.table(is_captured ? effect.table : original_of_shadow(state_, effect.table));
  if (!original || (effect.kind == Kind::kAlter && effect.is_inert())) return;
  Shadow shadow = original->shadow;
  if (is_captured) {
    // The tools copy only inserts, updates and deletes.
    if (shadow.table.empty()) return;
    if (effect.kind == Kind::kAlter || effect.kind == Kind::kTruncate) shadow.is_traced = false;
    if (effect.kind == Kind::kCreateTrigger && effect.is_by_tool) shadow.trigger = effect.trigger;
  } else if (effect.kind == Kind::kCreate && !effect.may_exist) {
    const auto shape = created_shape(effect, parts_.server.is_mariadb());
    shadow = {.table = effect.table.table,
              .is_traced = effect.like == original->name || (shape && original->shape && original->shape->has_columns(shape->plain()))};
  } else if (shadow.table != effect.table.table || effect.kind == Kind::kCreateTrigger) {
    return;
  } else if (effect.kind == Kind::kAlter && shadow.alter.empty() && shadow.trigger.empty() && !effect.is_opaque &&
             effect.statement.size() <= kShadowAlterBytesMax && is_utf8(effect.statement)) {
    shadow.alter = effect.statement;
    shadow.sql_mode = static_cast<std::int64_t>(effect.sql_mode);
  } else {
    shadow = {};
  }
  state_.update(original->name, [&](TableState& t) { t.shadow = std::move(shadow); });
}

void TableTracker::vacate(const TableName& name) {
  state_.update(name, [](TableState& t) { t.vacated = true; });
  vacancies_.erase(name);
}

// pt-online-schema-change's method drop_swap drops the table, and then renames its shadow.
void TableTracker::drop(const TableName& name, const Stamp& stamp) {
  const auto known = state_.table(name);
  if (known && !known->shadow.trigger.empty()) return vacate(name);
  release(name, stamp);
}

void TableTracker::note_missing(const TableName& name) {
  const auto known = state_.table(name);
  if (!known || !known->vacated) return release(name, events_.next_stamp());
  vacancies_.try_emplace(name, net::deadline_after(parts_.context, kSwapTimeMax));
}

void TableTracker::end_vacancies() {
  std::erase_if(vacancies_, [&](const auto& entry) {
    const auto known = state_.table(entry.first);
    if (!known || !known->vacated) return true;
    if (parts_.context.monotonic_ns() < entry.second) return false;
    release(entry.first, events_.next_stamp());
    return true;
  });
}

void TableTracker::rename(const Effect& effect, Stamp& stamp) {
  const TableName& from = effect.table;
  const TableName& to = effect.new_name;
  if (to == from) return;
  const auto origin = exclusions_.find(from);
  const auto known = state_.table(from);
  const TableName withheld = exclusions_.withheld_name(from);
  if (!parts_.selection.selects(to)) {
    exclusions_.arrive(to, origin);
    exclusions_.withhold(to, withheld);
    return known && (effect.is_replaced || is_retired_name(to, from)) ? vacate(from) : release(from, stamp);
  }
  const auto previous = state_.table(to);
  // A table that takes the place of a captured one is meant to be captured.
  const bool takes_place = (previous ? previous->vacated : effect.replaces) || original_of_shadow(state_, from) == to;
  const bool is_debezium = parts_.settings.is_debezium();
  if (previous && previous->vacated && (is_debezium || (!known && original_of_shadow(state_, from) == to))) {
    replace(effect, origin, stamp);
  } else if (known && is_debezium && effect.is_replaced) {
    release(to, stamp);
    add(to, Step::kStreaming, stamp.commit + stamp.index, origin);
    state_.update(to, [&](TableState& t) {
      t.shape = known->shape;
      t.renamed_from = from;
    });
    events_.note_unsent(to, "it was renamed from " + parts_.selection.label(from));
  } else {
    release(to, stamp);
    move(effect, origin, stamp);
  }
  // Debezium's consumers know a table only by its topic, which continues with the replacement.
  if (state_.table(from) && effect.is_replaced) {
    vacate(from);
  } else if (state_.table(from)) {
    forget(from);
  }
  state_.update(to, [&](TableState& t) {
    if (!parts_.settings.exclude_columns.empty() && std::ranges::count(t.former_names, from) == 0) t.former_names.push_back(from);
  });
  if (!takes_place) exclusions_.withhold(to, withheld);
  facts_[to].required_revision = state_.capture->revision;
  parts_.definitions.invalidate(to);
}

void TableTracker::move(const Effect& effect, const ExclusionTracker::Pointer& origin, const Stamp& stamp) {
  const TableName& to = effect.new_name;
  if (const auto known = state_.table(effect.table)) {
    note_dropped(parts_, effect.table);
    if (parts_.selection.has_exclusions({.name = effect.table})) exclusions_.remember(*known);
    TableState moved = *known;
    moved.name = to;
    moved.shadow = {};
    // Sinks rename their table when the snapshot begins.
    if (moved.renamed_from.table.empty() || moved.step == Step::kReading) moved.renamed_from = effect.table;
    if (moved.renamed_from == to) moved.renamed_from = {};
    state_.edit().tables.erase(effect.table);
    facts_.erase(effect.table);
    state_.put(std::move(moved));
    exclusions_.arrive(to, origin);
    if (known->has_no_rows()) return recreate(to, stamp);
  } else {
    add(to, Step::kStreaming, stamp.commit + stamp.index, origin);
  }
  follow_unlogged(to, "it was renamed from " + parts_.selection.label(effect.table));
}

// The table keeps its id, so sinks go on applying its changes.
void TableTracker::replace(const Effect& rename, const ExclusionTracker::Pointer& origin, Stamp& stamp) {
  const TableName& name = rename.new_name;
  const auto known = state_.table(name);
  const Shadow& shadow = known->shadow;
  const bool is_traced = shadow.is_traced && shadow.table == rename.table.table && rename.table.database == name.database;
  const auto effects = effects_of(is_traced ? shadow.alter : "", name.database, static_cast<std::uint64_t>(shadow.sql_mode));
  Effect effect = effects.empty() ? Effect{} : effects.front();
  effect.table = name;
  Migration migration = migrate_by_copy(known->shape.get(), effect, parts_.server.is_mariadb());
  if (!is_traced) migration.shape = origin && origin->shape ? std::optional(*origin->shape) : std::nullopt;
  const bool is_exact = is_traced && (!shadow.trigger.empty() || rename.is_by_tool) && !known->guessed && !known->has_work();
  if (migration.rewrite.empty() && (!is_exact || !parts_.settings.emits_bulk_changes()))
    migration.rewrite = "it was replaced by " + parts_.selection.label(rename.table);

  follow_columns(effect, migration, stamp);
  exclusions_.replace(*known, origin);
  state_.update(name, [](TableState& t) {
    t.vacated = t.is_empty = false;
    t.shadow = {};
  });
  const bool has_bulk = !migration.filled.empty() || !migration.removed.empty();
  if (migration.rewrite.empty() && (!has_bulk || send_bulk_changes(name, migration, stamp))) return;
  const std::string reason = migration.rewrite.empty() ? "it was replaced by " + parts_.selection.label(rename.table) : migration.rewrite;
  if (parts_.settings.is_debezium() && !known->has_work()) return events_.note_unsent(name, reason);
  follow_unlogged(name, reason, known->has_work() ? Cause::kMigration : Cause::kMissedChanges);
}

}  // namespace sluice::mysql_cdc
