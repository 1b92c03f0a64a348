// SPDX-License-Identifier: Apache-2.0
#include "tables/table_tracker.hpp"

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>
#include "connectors/lib/cdc/snapshot_reason.hpp"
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
  keys_.load();
  for (const TableName& name : tables_in()) {
    const auto table = state_.table(name);
    if (table->step == Step::kReading && table->cursor.empty()) reread(name, table->reason);
    // It is released only after the backlog, and could be selected again before that.
    if (!parts_.selection.selects(name)) follow_unlogged(name, "it was excluded", Cause::kMissedChanges);
    parts_.definitions.invalidate(name);
  }
  parts_.definitions.list();
  // The first stored state must name the tables of the initial snapshot, because a later table gets none.
  if (!parts_.settings.debezium.drop_in || !parts_.settings.snapshot || parts_.progress.stored.capture) return;
  for (const auto& [name, entry] : parts_.definitions.entries()) {
    if (entry.latest->is_table && !state_.table(name)) add(name, Step::kWaiting, 0, nullptr);
  }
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
  const bool omits_snapshot = parts_.settings.debezium.drop_in && !parts_.settings.debezium.snapshot_always;
  add(name, parts_.settings.snapshot && !omits_snapshot ? Step::kWaiting : Step::kStreaming, 0, origin);
  if (parts_.settings.snapshot && omits_snapshot) events_.note_unsent(name, "it is new to the connector");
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
    // The old half of a swap has had no events in Debezium's envelope.
    if (known->step != Step::kStreaming || !state_.table(known->renamed_from)) note_dropped(parts_, name);
  }
  if (known->in_snapshot() && !known->reload && is_keyless(*known)) warn_of_skipped_rows(name);
  forget(name);
}

void TableTracker::forget(const TableName& name) {
  exclusions_.remember(*state_.table(name));
  state_.edit().tables.erase(name);
  facts_.erase(name);
}

void TableTracker::advance(Location location) {
  parts_.definitions.refresh();
  writes_.advance(location);
  const std::vector<Definitions::Pointer> reached = parts_.definitions.reach(location);
  for (const Definitions::Pointer& table : reached) {
    if (!table->is_table) {
      note_missing(table->name);
    } else if (captures(table->name)) {
      const bool was_unwatched = std::exchange(facts_[table->name].was_unreadable, static_cast<bool>(table->unreadable));
      if (table->unreadable) continue;
      if (was_unwatched && !table->cascades.empty() && !keys_.tracks_lineage(table->name))
        saw_cascade(table->name, table->cascades.begin()->parent);
      adopt(*table);
    }
  }
  if (!vacancies_.empty()) end_vacancies();
  if (reached.empty()) return;
  for (const auto& [child, parent] : keys_.adopt(reached)) saw_cascade(child, parent);
}

std::optional<Layout> TableTracker::layout_of(const TableName& name) const {
  const auto known = state_.table(name);
  if (!known || !known->shape || known->vacated) return std::nullopt;
  Layout layout = Layout::of(*known, known->shape->plain(), parts_.selection);
  if (layout.blocked) return std::nullopt;
  return layout;
}

void TableTracker::adopt(const Definition& table) {
  Layout layout = Layout::of(*state_.table(table.name), table.columns, parts_.selection);
  compare(layout);
  // A dump that is restored with sql_log_bin = 0 drops the table and creates it again.
  const std::int64_t created = state_.table(table.name)->created;
  if (created != 0 && table.created != 0 && created != table.created && !parts_.server.touched_files_at(table.created))
    follow_unlogged(table.name, "it was created again or rebuilt without a logged statement");
  Shape shape = catalog_shape(table.columns, table.statement, parts_.server.is_mariadb());
  shape.has_primary_key = shape.has_primary_key || table.key_index == "PRIMARY";
  state_.update(table.name, [&](TableState& t) {
    t.created = table.created;
    if (!t.shape || t.shape->encode() != shape.encode()) t.shape = std::make_shared<const Shape>(std::move(shape));
  });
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
  if (known->vacated) {
    follow_unlogged(layout.name, "it was replaced without a logged statement");
  } else if (known->key_signature != 0 && known->key_signature != layout.key_signature) {
    follow_unlogged(layout.name, "its key changed");
  } else if (known->signature != 0 && known->signature != layout.signature) {
    follow_unlogged(layout.name, "its columns changed without a logged statement");
  }
  state_.update(layout.name, [&](TableState& t) {
    t.vacated = false;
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
    column.collation = declared->collation;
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
  Columns visible = columns;
  std::erase_if(visible, is_hidden_hash);
  if (!known->shape || !known->shape->has_columns(visible))
    state_.update(name, [&](TableState& t) { t.shape = std::make_shared<const Shape>(Shape::of(visible)); });
  return layout;
}

void TableTracker::introduce(Layout& layout, const Stamp& stamp) {
  state_.update(layout.name, [](TableState& t) { t.step = Step::kStreaming; });
  events_.truncate(layout, stamp, /*begins_snapshot=*/true);
  state_.update(layout.name, [](TableState& t) { t.renamed_from = {}; });
}

void TableTracker::reread(const TableName& name, const std::string& reason, Cause cause) {
  const auto known = state_.table(name);
  if (!known) return;
  ++facts_[name].attempt;
  if (cause != Cause::kRequest && !known->in_snapshot()) {
    if (parts_.settings.debezium.drop_in && known->trouble.code != kCascadeCode)
      return events_.report(name, "mysql.snapshot_needed", reason, "");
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

void TableTracker::follow_unlogged(const TableName& name, const std::string& reason, Cause cause) {
  const auto known = state_.table(name);
  if (parts_.settings.debezium.drop_in && known && !known->in_snapshot()) return events_.note_unsent(name, reason);
  reread(name, reason, cause);
}

void TableTracker::follow(const debezium::Signal& signal) {
  std::vector<debezium::TableId> names;
  for (const TableName& name : tables_in()) names.push_back({name.database, name.table});
  for (const std::size_t i : signal.select(names, parts_.context)) {
    const TableName name{names[i].schema, names[i].name};
    reread(name, cdc::kRequestedReason, Cause::kRequest);
    parts_.definitions.invalidate(name);
  }
}

void TableTracker::reread_all(const std::string& reason, Cause cause) {
  for (const TableName& name : tables_in()) reread(name, reason, cause);
}

void TableTracker::saw_cascade(const TableName& child, const TableName& parent) {
  if (parts_.settings.cascades == CascadePolicy::kIgnore || !captures(child)) return;
  const auto known = state_.table(child);
  if (known->step == Step::kWaiting) ++facts_[child].attempt;
  if (known->trouble || known->step == Step::kWaiting || known->step == Step::kCreated) return;
  if (parts_.settings.debezium.drop_in && parts_.settings.cascades == CascadePolicy::kHold)
    return events_.note_unsent(child, "a foreign key may have cascaded changes to it");
  events_.report(
      child, kCascadeCode,
      fmt::format("a change of table {} may have cascaded to it, which the server does not log", parts_.selection.label(parent)),
      parts_.settings.cascades == CascadePolicy::kHold ? R"(Set `cascades = "snapshot"` to read it again after each such change.)" : "");
}

}  // namespace sluice::mysql_cdc
