// SPDX-License-Identifier: Apache-2.0
// TableTracker's handling of the statements that create, alter and write tables.
#include <algorithm>

#include <fmt/format.h>

#include "tables/table_tracker.hpp"

namespace sluice::mysql_cdc {
namespace {

std::shared_ptr<const Shape> shared_shape(std::optional<Shape> shape) {
  return shape ? std::make_shared<const Shape>(*std::move(shape)) : nullptr;
}

// Encodes the value of a column in the format of a Row. Returns false if the column is excluded.
bool encode_bulk_value(const Layout& layout, const cdc::RowJson& json, const std::string& name, bool is_null, std::string& value) {
  const Column* const column = find_column(layout.columns, name);
  if (column == nullptr) return false;
  value = json.value(static_cast<std::size_t>(column - layout.columns.data()),
                     is_null ? cdc::Cell{} : cdc::Cell{.kind = cdc::Cell::Kind::kText, .text = value});
  return true;
}

}  // namespace

void TableTracker::apply(const Effect& effect, Stamp& stamp) {
  using Kind = Effect::Kind;
  ++stamp.index;
  if (effect.kind == Kind::kWrite) return write(effect);
  if (writes_.is_refuted_by(effect)) reread_all("a session wrote rows without binlog_format = ROW, perhaps through a trigger or view");
  if (effect.kind == Kind::kCreateTrigger || effect.kind == Kind::kDropTrigger) return follow_shadow(effect);
  follow_keys(effect);
  if (effect.kind != Kind::kDropDatabase) return change_table(effect, stamp);
  for (const TableName& table : tables_in(effect.table.database)) {
    ++stamp.index;
    release(table, stamp);
  }
  for (const auto& [table, entry] : parts_.definitions.entries()) {
    if (table.database == effect.table.database) parts_.definitions.invalidate(table);
  }
}

void TableTracker::follow_keys(const Effect& effect) {
  for (const auto& [child, parent] : keys_.follow(effect)) saw_cascade(child, parent);
}

void TableTracker::change_table(const Effect& effect, Stamp& stamp) {
  using Kind = Effect::Kind;
  const TableName& name = effect.table;
  if (effect.kind == Kind::kCreate) create(effect, stamp);
  if (effect.kind == Kind::kDrop) drop(name, stamp);
  if (effect.kind == Kind::kRename) rename(effect, stamp);
  if (effect.kind == Kind::kAlter && captures(name))
    alter(effect, migrate(state_.table(name)->shape.get(), effect, parts_.server.is_mariadb()), stamp);
  if (effect.kind == Kind::kTruncate && captures(name)) truncate(name, stamp);
  follow_shadow(effect);
  if (!parts_.selection.selects(name)) exclusions_.apply_unselected(effect);
  for (const TableName& changed : {name, effect.new_name}) {
    if (state_.table(changed)) state_.update(changed, [](TableState& t) { t.created = 0; });
  }
  if (parts_.selection.selects(name)) parts_.definitions.invalidate(name);
}

void TableTracker::write(const Effect& effect) {
  constexpr const char* kReason = "a session wrote rows without binlog_format = ROW";
  if (!effect.table.table.empty()) captures(effect.table);
  const auto may_reach = [&](const auto& entry) {
    return effect.databases.empty() || std::ranges::count(effect.databases, entry.first.database) > 0;
  };
  const auto capture = state_.capture;
  const auto written = std::ranges::any_of(capture->tables, may_reach) ? writes_.written_by(effect.named) : std::nullopt;
  for (const TableName& table : written.value_or(std::vector{effect.table})) {
    if (written && captures(table)) reread(table, kReason);
    for (const auto& [child, parent] : keys_.follow({.kind = Effect::Kind::kWrite, .table = table})) {
      if (captures(child)) reread(child, kReason);
    }
  }
  if (written) return;
  // Triggers, views and functions can pass the statement on to tables of any database.
  for (const auto& entry : capture->tables) {
    if (may_reach(entry)) reread(entry.first, kReason);
  }
}

void TableTracker::create(const Effect& effect, Stamp& stamp) {
  const TableName& name = effect.table;
  if (!parts_.selection.selects(name)) return;
  const auto origin = exclusions_.find(effect.like);
  if (const auto known = state_.table(name); known && (known->vacated || !effect.may_exist)) release(name, stamp);
  // MySQL logs the statement even if the table exists.
  if (effect.may_exist) {
    if (!state_.table(name) && captures(name, origin))
      follow_unlogged(name, "it may have existed before CREATE TABLE IF NOT EXISTS", Cause::kMissedChanges);
  } else {
    const auto model = state_.table(effect.like);
    add(name, Step::kCreated, stamp.commit, origin);
    state_.update(name, [&](TableState& t) {
      t.shape = model ? model->shape : shared_shape(created_shape(effect, parts_.server.is_mariadb()));
      // An unrelated table may reuse the name of a dropped copy.
      if (!origin && !parts_.selection.has_exclusions({.name = name})) t.excluded.clear();
    });
  }
  if (!effect.rewrite.empty()) follow_unlogged(name, effect.rewrite, Cause::kMissedChanges);
}

void TableTracker::follow_columns(const Effect& effect, const Migration& migration, const Stamp& stamp) {
  state_.update(effect.table, [&](TableState& t) {
    t.shape = shared_shape(migration.shape);
    if (effect.columns.empty() && migration.rewrite.empty()) return;
    trace_columns(t, effect.columns, stamp.commit, parts_.selection);
    t.signature = 0;
    t.announces = true;
  });
}

void TableTracker::alter(const Effect& effect, Migration migration, Stamp& stamp) {
  const TableName& name = effect.table;
  const auto known = state_.table(name);
  for (const ColumnChange& change : effect.columns) {
    if (known->guessed && !change.from.empty()) migration.rewrite = fmt::format("the column {} may have been converted", change.from);
  }
  // Without row metadata, MariaDB's rows of a column with an unknown character set were read in that of the catalog.
  if (parts_.server.variable("binlog_row_metadata") == "NO_LOG" && known->shape && migration.shape) {
    for (const DeclaredColumn& before : known->shape->columns) {
      const auto after = std::ranges::find(migration.shape->columns, before.name, &DeclaredColumn::name);
      if (before.is_text() && before.collation.empty() && after != migration.shape->columns.end() && !after->collation.empty())
        migration.rewrite = fmt::format("the column {} may have been converted", before.name);
    }
  }
  follow_columns(effect, migration, stamp);
  if (!known->has_no_rows() || effect.is_opaque) return update_rows(effect, migration, stamp);
  const auto layout = layout_of(name);
  if (!migration.rewrite.empty() || !layout || layout->key_signature != known->key_signature) recreate(name, stamp);
}

void TableTracker::recreate(const TableName& name, const Stamp& stamp) {
  state_.update(name, [&](TableState& t) {
    t.step = Step::kCreated;
    t.version = stamp.commit;
    t.signature = t.key_signature = 0;
  });
}

void TableTracker::update_rows(const Effect& effect, const Migration& migration, Stamp& stamp) {
  const TableName& name = effect.table;
  const auto known = state_.table(name);
  std::string reason = migration.rewrite;
  const bool has_bulk = !migration.filled.empty() || !migration.removed.empty();
  if (reason.empty() && has_bulk && !send_bulk_changes(name, migration, stamp)) {
    reason = migration.filled.empty() ? "it lost the rows of a partition"
                                      : "the new column " + migration.filled.front().column + " has values in existing rows";
  }
  if (!reason.empty() && parts_.settings.is_debezium() && !known->has_work()) return events_.note_unsent(name, reason);
  if (reason.empty() && known->step == Step::kReading && parts_.definitions.latest(name)->key_index != "PRIMARY")
    reason = "the order of its key may have changed";
  if (reason.empty() && (!effect.columns.empty() || effect.change.converts) && (known->step == Step::kReading || !known->keys.empty()))
    reason = "its columns changed during its snapshot";
  if (!reason.empty()) follow_unlogged(name, reason);
}

bool TableTracker::send_bulk_changes(const TableName& name, const Migration& migration, Stamp& stamp) {
  const auto known = state_.table(name);
  std::optional<Layout> layout = layout_of(name);
  if (!layout || known->has_work() || layout->key_signature != known->key_signature) return false;
  const cdc::RowJson& json = events_.json_of(*layout);
  std::vector<cdc::BulkChange> changes(1);
  for (cdc::ColumnValue value : migration.filled) {
    if (encode_bulk_value(*layout, json, value.column, /*is_null=*/false, value.value)) changes[0].values.push_back(std::move(value));
  }
  if (changes[0].values.empty()) changes.clear();
  for (RowCondition terms : migration.removed) {
    for (cdc::BulkChange::Term& term : terms) {
      if (!encode_bulk_value(*layout, json, term.column, term.value.empty(), term.value)) return false;
    }
    changes.push_back({.kind = cdc::BulkChange::Kind::kTruncate, .terms = std::move(terms)});
  }
  if (!changes.empty() && !parts_.settings.emits_bulk_changes()) return false;
  // If the next table map differs from the shape, the values may be wrong too.
  state_.update(name, [&](TableState& t) { t.signature = layout->signature; });
  for (const cdc::BulkChange& change : changes) {
    ++stamp.index;
    events_.bulk(*layout, change, stamp);
  }
  return true;
}

void TableTracker::truncate(const TableName& name, const Stamp& stamp) {
  const auto known = state_.table(name);
  if (known->step == Step::kCreated) return;
  if (known->awaits_first_snapshot() && is_keyless(*known) && !parts_.settings.emits_truncates()) warn_of_skipped_rows(name);
  std::optional<Layout> layout = layout_of(name);
  if (!layout || layout->signature != known->signature) layout = Layout{.name = name};
  events_.truncate(*layout, stamp);
}

}  // namespace sluice::mysql_cdc
