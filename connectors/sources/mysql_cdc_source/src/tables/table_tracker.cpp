// SPDX-License-Identifier: Apache-2.0
#include "tables/table_tracker.hpp"

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>
#include "debezium_format.hpp"

namespace sluice::mysql_cdc {

std::vector<TableName> TableTracker::tables_in(std::string_view database) const {
  std::vector<TableName> names;
  for (const auto& [name, table] : state_.capture->tables) {
    if (database.empty() || name.database == database) names.push_back(name);
  }
  return names;
}

void TableTracker::start() {
  for (const TableName& name : tables_in()) {
    const auto table = state_.table(name);
    if (table->step == Step::kReading && table->cursor.empty()) reread(name, table->reason);
    // It is released only after the backlog, and could be selected again before that.
    if (!parts_.selection.selects(name)) reread(name, "it was excluded");
    parts_.definitions.invalidate(name);
  }
  parts_.definitions.list();
}

// A replay must choose the same id.
void TableTracker::add(const TableName& name, Step step, std::int64_t salt, const ExclusionTracker::Pointer& origin) {
  auto id = static_cast<std::int64_t>(cdc::Fingerprint().add(name.sql()).add(salt).value());
  while (std::ranges::any_of(state_.capture->tables, [&](const auto& other) { return other.second->id == id; })) ++id;
  state_.put({.name = name, .id = id, .version = step == Step::kCreated ? salt : 0, .step = step});
  exclusions_.arrive(name, origin);
  facts_[name] = {.required_revision = state_.capture->revision};
}

bool TableTracker::captures(const TableName& name, const ExclusionTracker::Pointer& origin) {
  if (!parts_.selection.selects(name)) return false;
  if (state_.table(name)) return true;
  if (parts_.definitions.latest(name)->is_sequence) return false;
  add(name, parts_.settings.snapshot ? Step::kWaiting : Step::kStreaming, 0, origin);
  return true;
}

bool TableTracker::is_keyless(const TableState& table) const {
  return table.key_signature == Layout::of(table, {}, parts_.selection).key_signature;
}

void TableTracker::warn_of_skipped_rows(const TableName& name) {
  if (warned_.insert(name).second)
    cdc::raise_notice_once(parts_.context, cdc::Notice::kSkippedMysqlChanges, debezium::TableId{name.database, name.table}.label());
}

void TableTracker::release(const TableName& name, const Stamp& stamp) {
  const auto known = state_.table(name);
  if (!known) return;
  parts_.context.log(LogLevel::kInfo, fmt::format("table {} is no longer captured", name.sql()));
  if (Layout layout{.name = name}; known->version != 0 || known->reload || known->step == Step::kStreaming) {
    events_.marker(layout, cdc::Marker::Kind::kGone, stamp);
    note_dropped(parts_, name);
  }
  if (known->in_snapshot() && !known->reload && is_keyless(*known)) warn_of_skipped_rows(name);
  exclusions_.remember(*known);
  state_.edit().tables.erase(name);
  facts_.erase(name);
}

void TableTracker::advance(Location location) {
  parts_.definitions.refresh();
  for (const Definitions::Pointer& table : parts_.definitions.reach(location)) {
    if (!table->is_table) {
      release(table->name, events_.next_stamp());
    } else if (captures(table->name)) {
      const bool was_unwatched = std::exchange(facts_[table->name].was_unreadable, static_cast<bool>(table->unreadable));
      if (table->unreadable) continue;
      if (was_unwatched && !table->cascades.empty()) saw_cascade(table->name, table->cascades.begin()->parent);
      adopt(*table);
    }
  }
}

void TableTracker::adopt(const Definition& table) {
  Layout layout = Layout::of(*state_.table(table.name), table.columns, parts_.selection);
  compare(layout);
  // A dump that is restored with sql_log_bin = 0 drops the table and creates it again.
  const std::int64_t created = state_.table(table.name)->created;
  if (created != 0 && table.created != 0 && created != table.created && !parts_.server.touched_files_at(table.created))
    reread(table.name, "it was created again or rebuilt without a logged statement", Cause::kMigration);
  state_.update(table.name, [&](TableState& t) { t.created = table.created; });
  facts_[table.name].columns = table.columns;
  if (table.blocked || layout.blocked) return reread(table.name, "its changes could not be captured", Cause::kMigration);
  const auto known = state_.table(table.name);
  if (known->step == Step::kCreated) {
    introduce(layout, events_.next_stamp());
  } else if (known->announces && known->step != Step::kWaiting) {
    events_.marker(layout, cdc::Marker::Kind::kSchema, events_.next_stamp());
  }
  state_.update(table.name, [](TableState& t) { t.announces = t.guessed = false; });
}

void TableTracker::compare(const Layout& layout) {
  const auto known = state_.table(layout.name);
  if (known->key_signature != 0 && known->key_signature != layout.key_signature) {
    reread(layout.name, "its key changed", Cause::kMigration);
  } else if (known->signature != 0 && known->signature != layout.signature) {
    reread(layout.name, "its columns changed without a logged statement", Cause::kMigration);
  }
  state_.update(layout.name, [&](TableState& t) {
    t.signature = layout.signature;
    t.key_signature = layout.key_signature;
    if (!layout.may_leak) t.excluded = layout.excluded;
  });
}

std::optional<Layout> TableTracker::resolve(const TableName& name, Columns& columns) {
  const Definitions::Pointer latest = parts_.definitions.latest(name);
  const bool is_current = parts_.definitions.current(name) && !latest->unreadable;
  for (Column& column : columns) {
    const Column* const declared = find_column(latest->columns, column.name);
    if (parts_.server.is_mariadb() && column.type == Type::kBinary && (column.length == 4 || column.length == 16)) {
      if (declared != nullptr && declared->type >= Type::kUuid && declared->length == column.length) column.type = declared->type;
      if (!is_current) state_.update(name, [](TableState& t) { t.guessed = true; });
    }
    if (declared == nullptr || declared->type_name() != column.type_name()) continue;
    column.declared_type = declared->declared_type;
    column.default_value = declared->default_value;
  }
  const auto known = state_.table(name);
  Layout layout = Layout::of(*known, columns, parts_.selection);
  if (latest->blocked || layout.blocked) {
    reread(name, "its changes could not be captured", Cause::kMigration);
    return std::nullopt;
  }
  if (is_current && (layout.signature != known->signature || layout.key_signature != known->key_signature)) {
    // Another snapshot would not help.
    const std::int64_t odd = layout.signature + layout.key_signature - known->signature - known->key_signature;
    if (std::exchange(facts_[name].odd_signature, odd) == odd) {
      events_.report(name, "mysql.table", "the binary log and the catalog disagree about its columns or key",
                     "Give it an explicit primary key, or rebuild it with ALTER TABLE ... FORCE.");
      return std::nullopt;
    }
    parts_.definitions.invalidate(name);
  }
  compare(layout);
  facts_[name].columns = columns;
  return layout;
}

void TableTracker::introduce(Layout& layout, const Stamp& stamp) {
  state_.update(layout.name, [](TableState& t) { t.step = Step::kStreaming; });
  events_.truncate(layout, stamp, /*begins_snapshot=*/true);
}

void TableTracker::apply(const Effect& effect, Stamp& stamp) {
  using Kind = Effect::Kind;
  const TableName& name = effect.table;
  Definitions& definitions = parts_.definitions;
  ++stamp.index;
  if (effect.kind == Kind::kWrite) {
    // Triggers, views and functions can pass the statement on to tables of any database.
    if (!name.table.empty()) captures(name);
    for (const TableName& table : tables_in()) {
      if (effect.databases.empty() || std::ranges::count(effect.databases, table.database) > 0)
        reread(table, "a session wrote rows without binlog_format = ROW");
    }
    for (const Definitions::Child& child : definitions.children(name)) saw_cascade(child.table, name);
    return;
  }
  if (effect.kind == Kind::kDropDatabase) {
    for (const TableName& table : tables_in(name.database)) apply({.kind = Kind::kDrop, .table = table}, stamp);
    for (const auto& [table, entry] : definitions.entries()) {
      if (table.database == name.database) definitions.invalidate(table);
    }
    return;
  }
  if (effect.kind == Kind::kCreate) create(effect, stamp);
  if (effect.kind == Kind::kDrop) release(name, stamp);
  if (effect.kind == Kind::kRename) rename(effect, stamp);
  if (effect.kind == Kind::kAlter && captures(name)) alter(effect, stamp);
  if (effect.kind == Kind::kTruncate && captures(name)) truncate(name, stamp);
  if (!parts_.selection.selects(name)) exclusions_.apply_unselected(effect);
  for (const TableName& changed : {name, effect.new_name}) {
    if (state_.table(changed)) state_.update(changed, [](TableState& t) { t.created = 0; });
  }
  if (parts_.selection.selects(name)) definitions.invalidate(name);
  for (const Definitions::Child& child : definitions.children(name)) {
    if (effect.drops_constraint && !definitions.current(child.table)) saw_cascade(child.table, name);
    definitions.invalidate(child.table);
  }
}

void TableTracker::create(const Effect& effect, Stamp& stamp) {
  if (!parts_.selection.selects(effect.table)) return;
  const auto origin = exclusions_.find(effect.like);
  // MySQL logs the statement even if the table exists.
  if (effect.may_exist) {
    if (!state_.table(effect.table) && captures(effect.table, origin))
      reread(effect.table, "it may have existed before CREATE TABLE IF NOT EXISTS");
  } else {
    release(effect.table, stamp);
    add(effect.table, Step::kCreated, stamp.commit, origin);
    // An unrelated table may reuse the name of a dropped copy.
    if (!origin && !parts_.selection.has_exclusions({.name = effect.table}))
      state_.update(effect.table, [](TableState& t) { t.excluded.clear(); });
  }
  if (!effect.rewrite.empty()) reread(effect.table, effect.rewrite);
}

void TableTracker::rename(const Effect& effect, Stamp& stamp) {
  const TableName& to = effect.new_name;
  if (to == effect.table) return;
  // The catalog was read after this statement, so changes under the old name were not watched.
  for (const Definitions::Child& child : parts_.definitions.children(to)) saw_cascade(child.table, to);
  const auto origin = exclusions_.find(effect.table);
  if (!parts_.selection.selects(to)) {
    exclusions_.arrive(to, origin);
    return release(effect.table, stamp);
  }
  release(to, stamp);
  if (const auto known = state_.table(effect.table)) {
    note_dropped(parts_, effect.table);
    if (parts_.selection.has_exclusions({.name = effect.table})) exclusions_.remember(*known);
    TableState moved = *known;
    moved.name = to;
    state_.edit().tables.erase(effect.table);
    facts_.erase(effect.table);
    state_.put(std::move(moved));
    exclusions_.arrive(to, origin);
  } else {
    add(to, Step::kStreaming, stamp.commit + stamp.index, origin);
  }
  state_.update(to, [&](TableState& t) {
    if (!parts_.settings.exclude_columns.empty() && std::ranges::count(t.former_names, effect.table) == 0)
      t.former_names.push_back(effect.table);
  });
  reread(to, "it was renamed from " + parts_.selection.label(effect.table), Cause::kMigration);
  facts_[to].required_revision = state_.capture->revision;
  parts_.definitions.invalidate(to);
}

void TableTracker::alter(const Effect& effect, const Stamp& stamp) {
  const TableName& name = effect.table;
  const auto known = state_.table(name);
  Columns& columns = facts_[name].columns;
  std::string reason = effect.rewrite;
  for (const ColumnChange& change : effect.columns) {
    if (change.from.empty()) continue;
    const Column* const before = find_column(columns, change.from);
    const bool converted = known->guessed || (change.type && (before == nullptr || !keeps_values(*before, *change.type)));
    if (reason.empty() && converted) reason = fmt::format("the column {} was converted", change.from);
    if (before != nullptr) columns.erase(columns.begin() + (before - columns.data()));
  }
  if (reason.empty() && effect.drops_constraint && !parts_.definitions.current(name) &&
      parts_.settings.cascades != CascadePolicy::kIgnore) {
    reason = "it lost a constraint, which may have cascaded changes to it";
  }
  if (reason.empty() && known->step == Step::kReading && parts_.definitions.latest(name)->key_index != "PRIMARY")
    reason = "the order of its key may have changed";
  if (!effect.columns.empty() || !reason.empty()) {
    state_.update(name, [&](TableState& t) {
      trace_columns(t, effect.columns, stamp.commit, parts_.selection);
      t.signature = 0;
      t.announces = true;
    });
  }
  if (!reason.empty()) {
    columns.clear();
    reread(name, reason, Cause::kMigration);
  } else if (!effect.columns.empty() && (known->step == Step::kReading || !known->keys.empty())) {
    reread(name, "its columns changed during its snapshot", Cause::kMigration);
  }
}

void TableTracker::truncate(const TableName& name, const Stamp& stamp) {
  const auto known = state_.table(name);
  if (known->step == Step::kCreated) return;
  if (known->awaits_first_snapshot() && is_keyless(*known) && !parts_.settings.emits_truncates()) warn_of_skipped_rows(name);
  Layout layout = Layout::of(*known, facts_[name].columns, parts_.selection);
  if (layout.signature != known->signature || layout.blocked) {
    layout = {.name = name};
  }
  events_.truncate(layout, stamp);
}

void TableTracker::reread(const TableName& name, const std::string& reason, Cause cause) {
  const auto known = state_.table(name);
  if (!known) return;
  ++facts_[name].attempt;
  if (cause != Cause::kRequest && !known->in_snapshot()) {
    if (!parts_.settings.snapshot) return events_.report(name, "mysql.snapshot_needed", reason + ", and `snapshot` is off", "");
    if (!parts_.settings.emits_truncates() && is_keyless(*known)) {
      return events_.report(name, "mysql.snapshot_needed", reason + ", and a snapshot without a truncate event would repeat its rows",
                            "Delete its rows at the consumers.");
    }
  }
  if (known->step == Step::kWaiting && (known->untraced || cause != Cause::kMigration)) return;
  if (!known->in_snapshot()) parts_.context.log(LogLevel::kInfo, fmt::format("table {} needs a snapshot: {}", name.sql(), reason));
  state_.update(name, [&](TableState& t) {
    t.reload = t.reload || t.step == Step::kStreaming;
    t.untraced = cause == Cause::kMigration;
    t.step = Step::kWaiting;
    t.reason = reason;
    t.cursor.clear();
    t.rows = 0;
    t.keys.clear();
  });
  facts_[name].required_revision = state_.capture->revision;
}

void TableTracker::reread_all(const std::string& reason, Cause cause) {
  for (const TableName& name : tables_in()) reread(name, reason, cause);
}

void TableTracker::saw_cascade(const TableName& child, const TableName& parent) {
  if (parts_.settings.cascades == CascadePolicy::kIgnore || !captures(child)) return;
  const auto known = state_.table(child);
  if (known->step == Step::kWaiting) ++facts_[child].attempt;
  if (known->trouble || known->step == Step::kWaiting || known->step == Step::kCreated) return;
  events_.report(
      child, kCascadeCode,
      fmt::format("a change of table {} may have cascaded to it, which the server does not log", parts_.selection.label(parent)),
      parts_.settings.cascades == CascadePolicy::kHold ? R"(Set `cascades = "snapshot"` to read it again after each such change.)" : "");
}

}  // namespace sluice::mysql_cdc
