// SPDX-License-Identifier: Apache-2.0
#include "table_mirror.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include <sluice/blocks/batch.hpp>
#include <sluice/mirror/table_target.hpp>

#include "computed_columns.hpp"

namespace sluice::mirror {

using cdc::Phase;

namespace {

constexpr const char* kMayHaveForeignRows = "it may have rows that the mirror did not write";

// Returns why the table may have other rows than the `count` that the sink has left in it, or null. Fewer rows prove the count wrong.
const char* doubt_about_rows(Target& target, const TargetName& table, std::int64_t count) {
  const auto exceeds = [&](std::int64_t rows) { return target.has_more_rows(table, static_cast<std::uint64_t>(rows)); };
  if (count >= 0 && exceeds(count)) return kMayHaveForeignRows;
  if (count == 0 || (count > 0 && exceeds(count - 1)) || !exceeds(0)) return nullptr;
  return "the sink cannot tell whether it wrote all its rows";
}

// A target column that outlives its source column keeps its values, which are wrong for a new column of the same name.
void track_orphans(TrackedTable& table, const std::vector<TrackedColumn>& before, const std::vector<TrackedColumn>& after, bool refills) {
  for (const TrackedColumn& column : before) {
    if (column.number != 0 && std::ranges::count(after, column.id, &TrackedColumn::id) == 0) table.orphans.push_back(column.number);
  }
  for (const TrackedColumn& column : after) {
    if (std::erase(table.orphans, column.number) == 0 || refills) continue;
    table.note_loss(fmt::format("the new column {} has the old values of a dropped column", column.name));
  }
}

// A column that began without labels stays text. Any other keeps its earlier labels, because rows or later events may have them.
void carry_labels(const std::vector<TrackedColumn>& before, TrackedColumn& column) {
  const auto old = std::ranges::find(before, column.id, &TrackedColumn::id);
  if (old == before.end()) return;
  if (!old->details.labels.empty() && !column.details.labels.empty()) return cdc::keep_labels(old->details.labels, column.details.labels);
  if (old->type != column.type) return;
  const cdc::TypeDetails current = std::exchange(column.details, old->details);
  column.details.labels.clear();
  column.details.extension = column.details.collation = {};
  column.details.is_loose = false;
  if (!column.details.empty()) column.base_modifier = old->base_modifier;
  column.details.extension = current.extension;
  column.details.collation = current.collation;
  column.details.is_loose = current.is_loose;
}

void address_to_target(const TrackedTable& table, RowChange& change) {
  change.schema = table.target.schema;
  change.table = table.target.table;
  if (table.key_deferred) change.operation = ChangeOperation::kInsert;
  if (std::ranges::any_of(table.columns, [](const TrackedColumn& column) { return !column.alias.empty(); })) {
    for (auto* fields : {&change.values, &change.match}) {
      for (Field& field : *fields) {
        const auto column = std::ranges::find(table.columns, field.name, &TrackedColumn::name);
        if (column != table.columns.end()) field.name = column->target_name();
      }
    }
  }
}

bool is_plain_snapshot_row(const RowChange& change) {
  return change.is_snapshot_row && !change.changes_key && !change.is_partial;
}

// Engine::takes_block has found the counter.
std::uint64_t index_of_row(const BlockRows& rows, std::uint64_t row) {
  const auto counter = std::ranges::find(rows.block.shape().payload, blocks::Piece::Kind::kCounter, &blocks::Piece::kind);
  return counter->number + ((rows.first + row) * counter->step);
}

// Whether the decisions about the block's first row hold for its other rows.
bool represents_block(const RowChange& first, const BlockRows& rows) {
  return is_plain_snapshot_row(first) && !first.needs_value_check && !first.source_columns.empty() && first.position &&
         index_of_row(rows, rows.count) <= INT64_MAX && first.position->index == static_cast<std::int64_t>(index_of_row(rows, 0)) &&
         std::ranges::equal(first.values, rows.block.shape().columns, {}, &Field::name, [](std::string_view name) { return name; });
}

}  // namespace

// Finds the target tables that the same source table had under earlier names.
void TableMirror::take_over_old_name(TrackedTable& table, bool was_swapped) {
  for (const auto& [key, listed] : tables_.current(table.id)) {
    if (listed.id != table.id || listed.origin != table.origin || listed.connector != table.connector || listed.retired) continue;
    TrackedTable& old = tables_.lock(key);
    if (&old == &table || old.id != table.id || (old.version >= table.version && !old.refused)) continue;
    // After a swap, the views and grants on the old target belong to the table that has its name now.
    bool movable =
        !old.refused && !was_swapped && target_.inspect(table.target).identity.empty() && !target_.inspect(old.target).identity.empty();
    if (movable && !options_.rename_tables && options_.holds_renamed_tables) {
      throw ConnectorError("mirror.renamed", fmt::format("the source renamed {} to {}", old.source, table.source),
                           {.hint = fmt::format("Rename table {} to {}.", old.target.label(), table.target.label())});
    }
    movable = movable && options_.rename_tables;
    stop_staging(old);
    require_key(old, /*discards_rows=*/movable);
    const bool is_removed = !movable && !old.refused && !was_swapped && remove_replaced(old, table.target);
    if (movable) {
      target_.rename(old.target, table.target);
    } else if (!old.refused) {
      target_.note_abandoned(old);
    }
    if (movable || (!old.refused && !is_removed && has_moved(old, table))) {
      table.derived = old.derived;
      table.rows_max = old.rows_max;
      table.revision = old.revision;
      table.columns = old.columns;
      table.computed = old.computed;
      table.identity = old.identity;
    }
    if (!old.held.empty()) queues_.discard(key);
    if (movable || (!old.refused && target_.inspect(old.target).identity.empty())) old.columns.clear();
    // Events of the old topic can still arrive. The retired row makes the sink skip them.
    release(old);
    old.topic = table.topic;
    old.generation = table.generation;
    old.version = table.version;
  }
}

// An operator, or an attempt that did not commit, may have renamed the table already. That attempt may also have removed it.
bool TableMirror::has_moved(const TrackedTable& old, const TrackedTable& table) {
  if (!target_.inspect(old.target).identity.empty()) return false;
  const TargetState state = target_.inspect(table.target);
  return state.identity == old.identity && (table.columns.empty() || state != TargetState{table.identity, table.revision});
}

bool TableMirror::remove_replaced(TrackedTable& table, const TargetName& successor) {
  if (table.target == successor) return false;
  const std::string identity = target_.inspect(table.target).identity;
  const std::string other = target_.inspect(successor).identity;
  // Two names may be aliases of one table.
  if (identity.empty() || other.empty() || (identity == other && identity != TableFacts().identity)) return false;
  return remove_copy(table, identity, successor);
}

void TableMirror::remove_vacated(TrackedTable& table, cdc::Vacancy vacancy) {
  const std::string identity = target_.inspect(table.target).identity;
  if (!identity.empty() && vacancy == cdc::Vacancy::kUnknown) {
    table.left_over = "the source cannot tell whether the table was renamed over another or dropped";
  } else if (identity.empty() || remove_copy(table, identity, /*successor=*/{})) {
    table.columns.clear();
    table.left_over.clear();
  }
}

bool TableMirror::remove_copy(TrackedTable& table, const std::string& identity, const TargetName& successor) {
  stop_staging(table);
  require_key(table);
  // The sink has written no row of a table that someone has created again.
  const std::int64_t rows_max = identity == table.identity ? table.rows_max : 0;
  if (!options_.apply_truncates || table.merges) {
    table.left_over = "`apply_truncates` is off";
  } else if (!options_.rename_tables) {
    table.left_over = "the sink's settings leave migrations to you";
  } else if (table.began_with_rows || merges(table)) {
    table.left_over = kMayHaveForeignRows;
  } else if (const char* const doubt = doubt_about_rows(target_, table.target, rows_max)) {
    table.left_over = doubt;
  } else {
    table.left_over = target_.remove(table.target, successor);
  }
  return table.left_over.empty();
}

// A target that may have other rows keeps its name.
void TableMirror::release_old_name(const TrackedTable& table, bool was_swapped) {
  for (const auto& [key, listed] : tables_.current(table.id)) {
    const bool is_same = listed.id == table.id && listed.origin == table.origin && listed.connector == table.connector;
    if (!is_same || listed.retired || listed.refused || !listed.held.empty() || listed.job != table.job) continue;
    if (listed.source == table.source || listed.target == table.target || listed.version >= table.version) continue;
    TrackedTable& old = tables_.lock(key);
    if (!was_swapped) remove_replaced(old, table.target);
    target_.note_abandoned(old);
    release(old);
  }
}

void TableMirror::skip_name(const TrackedTable& table) {
  if (uncommitted_ != nullptr) uncommitted_->note_skipped_name(table);
}

void TableMirror::note_queued(const TrackedTable& table, const BulkEvent& event) {
  if (uncommitted_ != nullptr && event.change && !event.change->path.empty()) uncommitted_->note_queued_cascade(table, event.id);
}

void TableMirror::begin(TrackedTable& table, const TrackedTable& previous, const EventSource& source, std::uint64_t offset) {
  // A table that was created empty begins in the phase kStreaming, and has no end marker.
  table.loading = source.info.phase == Phase::kReload || (source.info.marks_ends && source.info.phase == Phase::kSnapshot);
  if (!replaces(source.info)) {
    release_old_name(table, source.info.swapped);
    follow(table, source, Refill::kNone);
    if (!options_.apply_truncates) target_.note_ignored_truncate(table, offset);
    const bool repeats =
        previous.version != 0 && std::ranges::none_of(source.columns, &TrackedColumn::key) && !target_.is_empty(table.target);
    table.note_loss(repeats ? "it has no key and `apply_truncates` is off, so the last snapshot repeated its rows; empty the target first"
                            : "");
    return;
  }
  take_over_old_name(table, source.info.swapped);
  if (source.info.swapped && uncommitted_ != nullptr) uncommitted_->note_swap(table);
  stop_staging(table);
  // The rows of an unfinished first copy are not worth a key.
  const bool starts_over = table.key_deferred && target_.inspect(table.target) == TargetState{table.identity, table.revision};
  require_key(table, /*discards_rows=*/true);
  follow(table, source, Refill::kReplace);
  table.may_defer_key = (table.may_defer_key || starts_over) && table.loading;
  table.incomplete.clear();
  table.reloading = source.info.phase == Phase::kReload && target_.needs_staging(table.target, offset);
  // Changes are applied only to rows that were right before.
  table.frozen = table.reloading && (previous.frozen || previous.retired || previous.id != table.id || !previous.held.empty());
  counter_.begin(table, source.info);
  if (table.reloading) {
    table.loading = false;
    target_.begin_staging(table);
  } else if (source.info.phase != Phase::kReload || !target_.is_empty(table.target)) {
    RowChange truncate{.operation = ChangeOperation::kTruncate, .offset = offset};
    write(table, source.info, truncate, /*staging=*/false);
  }
}

void TableMirror::end(TrackedTable& table, const EventSource& source) {
  require_key(table);
  table.loading = false;
  if (!table.reloading) return counter_.end(table);
  follow(table, source, Refill::kNone);
  target_.finish_staging(table);
  table.identity = target_.inspect(table.target).identity;  // the staging table may have taken its place
  table.rows_max = std::exchange(table.staged_rows_max, -1);
  counter_.end(table);
  table.reloading = false;
  table.frozen = false;
  if (!table.needs_another_reload()) table.incomplete.clear();
}

void TableMirror::begin_merge(TrackedTable& table, const EventSource& source) {
  stop_staging(table);
  require_key(table);
  follow(table, source, replaces(source.info) ? Refill::kMerge : Refill::kNone);
  table.incomplete.clear();
  table.loading = table.frozen = table.may_defer_key = false;
}

void TableMirror::require_key(TrackedTable& table, bool discards_rows) {
  if (table.key_deferred) target_.restore_key(table, discards_rows);
  table.key_deferred = table.may_defer_key = false;
}

void TableMirror::release(TrackedTable& table) {
  require_key(table);
  stop_staging(table);
  followed_.erase(&table);
  if (table.refused) table.id.clear();
  // The columns stay known, for a table that takes over the target.
  table.retired = true;
  table.frozen = table.loading = false;
  table.incomplete = table.held = table.hint = {};
}

void TableMirror::stop_staging(TrackedTable& table) {
  if (std::exchange(table.reloading, false)) target_.drop_staging(table.target);
  counter_.forget_keys(table);
  table.staged_rows_max = -1;
}

void TableMirror::note_phase(TrackedTable& table, const cdc::TableInfo& info) {
  if (info.phase == Phase::kPending && replaces(info) && !info.has_column_ids) table.frozen = true;
  if (info.phase == Phase::kStreaming) table.loading = false;
  if (info.phase == Phase::kStreaming && (table.frozen || table.reloading)) {
    stop_staging(table);
    table.frozen = false;
    table.note_loss("the sink did not receive the end of its last snapshot");
  }
}

void TableMirror::apply_bulk(TrackedTable& table, const EventSource& source, BulkEvent event) {
  note_phase(table, source.info);
  require_key(table);
  if (write_bulk(table, source, std::move(event)) || source.info.phase == Phase::kPending) return;
  table.note_loss(kMissedBulkChange);
  target_.note_missed_change(table);
}

bool TableMirror::write_bulk(TrackedTable& table, const EventSource& source, BulkEvent event) {
  const bool staged = table.reloading && source.info.phase == Phase::kReload;
  const bool live = !table.frozen && (!staged || std::ranges::any_of(source.columns, &TrackedColumn::key));
  if (!live && !staged) return true;
  if (!event.change || (!replaces(source.info) && merges(table))) return false;
  cdc::BulkChange& change = *event.change;
  const bool fills = change.kind == cdc::BulkChange::Kind::kUpdate && change.selects_every_row();
  follow(table, source, Refill::kNone, fills && !staged ? &change.values : nullptr);
  if (fills && change.values.empty()) return true;
  if (change.kind == cdc::BulkChange::Kind::kTruncate && !options_.apply_truncates) {
    target_.note_ignored_truncate(table, event.offset);
    return true;
  }
  const bool removes_rows = change.kind != cdc::BulkChange::Kind::kUpdate;
  auto operation = bulk_planner_.plan(table, std::move(change), event.was_queued);
  if (!operation) return false;
  operation->source_columns = event.source_columns;
  operation->id = std::move(event.id);
  operation->offset = event.offset;
  counter_.forget_keys(table);
  if (removes_rows) table.rows_max = table.staged_rows_max = -1;
  const auto write = [&](bool staging) {
    return target_.write_bulk(*operation, {.staging = staging, .optimistic = optimistic_, .atomic = source.info.atomic});
  };
  // The staged rows may be selected through the live ones.
  return (!staged || write(/*staging=*/true)) && (!live || write(/*staging=*/false));
}

void TableMirror::apply(TrackedTable& table, const EventSource& source, RowChange* change, OfferedBlock& block) {
  const cdc::TableInfo& info = source.info;
  note_phase(table, info);
  if (!table.loading || change == nullptr || !is_plain_snapshot_row(*change)) require_key(table);
  const bool staged = table.reloading && info.phase == Phase::kReload;
  // Rows without a key cannot be matched with the old ones, so those tables change only when the reload ends.
  const bool only_staged =
      staged && change != nullptr && (change->is_snapshot_row || std::ranges::none_of(source.columns, &TrackedColumn::key));
  const bool live = !table.frozen && !only_staged;
  // A MySQL source may not know the columns of a table at its TRUNCATE.
  if (source.columns.empty() && !info.has_column_ids) {
    if (target_.inspect(table.target).identity.empty()) return;
    target_.check_is_not_source(table.target, info);
  } else if (live || staged) {
    follow(table, source, Refill::kNone);
  }
  if (change == nullptr) return;
  if (change->operation == ChangeOperation::kTruncate && !options_.apply_truncates)
    return target_.note_ignored_truncate(table, change->offset);
  change->row_may_be_missing = info.phase != Phase::kStreaming || !table.incomplete.empty();
  // A snapshot outside `loading` may meet existing rows.
  const bool is_new_row =
      change->expect_new && !change->changes_key && !table.reloading && (!change->is_snapshot_row || (table.loading && replaces(info)));
  if (live || staged) derived_.complete(table, source.columns, *change, is_new_row);
  if (block.rows != nullptr && optimistic_ && (live || staged) && !counter_.needs_rows(table) && represents_block(*change, *block.rows))
    return write_block(table, info, *change, block, staged);
  if (live && staged) {
    RowChange copy = *change;
    write(table, info, copy, /*staging=*/false);
  }
  if (live || staged) write(table, info, *change, staged);
}

void TableMirror::count_rows(TrackedTable& table, const cdc::TableInfo& info, const RowChange& change, bool staging, std::int64_t rows) {
  if (!counter_.count(table, info, change, staging, rows) || table.loading || table.reloading || change.is_snapshot_row) return;
  if (counted_.insert(&table).second) counter_.count_commit(table, info);
}

void TableMirror::write(TrackedTable& table, const cdc::TableInfo& info, RowChange& change, bool staging) {
  address_to_target(table, change);
  const Target::WriteOptions options{.staging = staging, .optimistic = optimistic_, .atomic = info.atomic};
  const bool filling = staging || (!table.reloading && (info.phase == Phase::kSnapshot || info.phase == Phase::kReload));
  if (auto removal = filling ? split_key_change(change) : std::nullopt) {
    count_rows(table, info, *removal, staging);
    target_.write(table.target, *removal, options);
  } else if (filling && change.operation == ChangeOperation::kUpsert && !change.expect_new) {
    // The snapshot brings a missing row. Inserting it now would make the bulk load of its chunk fail.
    change.operation = ChangeOperation::kUpdate;
  }
  count_rows(table, info, change, staging);
  target_.write(table.target, change, options);
}

// Only blocks defer the key. They have passed no transform that could merge keys, and no node of an older release can take over from here.
void TableMirror::write_block(TrackedTable& table, const cdc::TableInfo& info, RowChange& first, OfferedBlock& block, bool staging) {
  if (std::exchange(table.may_defer_key, false) && target_.defer_key(table)) {
    table.key_deferred = true;
    table.revision = target_.inspect(table.target).revision;
  }
  address_to_target(table, first);
  ChangePosition last = *first.position;
  last.index = static_cast<std::int64_t>(index_of_row(*block.rows, block.rows->count - 1));
  const Target::WriteOptions options{.staging = staging, .optimistic = true, .may_repeat = table.key_deferred && !staging};
  if (target_.write_block(table.target, first, *block.rows, options)) block.last_written = last;
  count_rows(table, info, first, staging, block.last_written ? block.rows->count : 1);
}

bool TableMirror::merges(const TrackedTable& table) {
  const auto is_other = [&](const TableStore::Writer& writer) {
    const TrackedTable& other = *writer.table;
    // A source that is set up again leaves the rows of its earlier tables behind.
    const bool is_predecessor = other.connector == table.connector && other.source == table.source && other.job == table.job;
    return !is_predecessor && (other.id != table.id || other.origin != table.origin);
  };
  return std::ranges::any_of(tables_.writers_of(table.target), is_other);
}

void TableMirror::follow(TrackedTable& table, const EventSource& source, Refill refill, std::vector<cdc::ColumnValue>* initial_values) {
  const EventSource*& followed = followed_[&table];
  if (followed == &source && refill == Refill::kNone) return;
  followed = &source;
  if (table.reloading && uncommitted_ != nullptr) uncommitted_->check_reload(table);
  const TargetState before{table.identity, table.revision};
  follow_columns(table, source, refill, initial_values);
  if (table.identity != before.identity) table.computed.clear();
  track_computed_columns(table, source.info, target_, table.revision != before.revision);
  const auto is_sent = [&](const std::string& name) { return std::ranges::count(source.columns, name, &TrackedColumn::name) > 0; };
  std::vector<std::string> unsent = source.info.generated;
  std::erase_if(unsent, is_sent);
  std::erase_if(table.unsent, is_sent);
  table.unsent.insert(unsent.begin(), unsent.end());
  table.uncomputed = unsent.empty() ? "" : fmt::format("{}", fmt::join(target_.missing_generated(table.target, unsent), ", "));
}

void TableMirror::follow_columns(TrackedTable& table, const EventSource& source, Refill refill,
                                 std::vector<cdc::ColumnValue>* initial_values) {
  const bool refills = refill != Refill::kNone;
  const TargetState state = target_.inspect(table.target);
  const bool replaced = state.identity != table.identity;
  std::vector<TrackedColumn> after = source.columns;
  for (TrackedColumn& column : after) {
    // The other writers of a shared table may have other labels.
    if (!replaces(source.info)) column.details.labels.clear();
    if (!state.identity.empty() && source.info.has_column_ids) carry_labels(table.columns, column);
  }
  const bool same_columns = std::ranges::equal(table.columns, after, &TrackedColumn::same_source);
  if (!state.identity.empty()) target_.check_is_not_source(table.target, source.info);
  if (!replaced && same_columns && state.revision == table.revision && !refills) return;
  require_key(table);
  derived_.forget(table);
  if (replaced) counter_.forget_keys(table);
  if (state.identity.empty() && replaces(source.info)) table.rows_max = table.counted_commits = 0;

  std::vector<TrackedColumn> before = table.columns;
  if (replaced) {
    for (TrackedColumn& column : before) column.number = 0;
  }
  if (!source.info.has_column_ids) before.clear();
  const std::string lost = target_.follow({.target = table.target,
                                           .before = before,
                                           .after = after,
                                           .refills = refills,
                                           .shared = !replaces(source.info),
                                           .revision = table.revision,
                                           .had_snapshot = source.info.version != 0 && replaces(source.info),
                                           .table = &table,
                                           .merges = !replaces(source.info) && merges(table),
                                           .has_column_ids = source.info.has_column_ids,
                                           .initial_values = initial_values,
                                           .keeps_rows = refill == Refill::kMerge,
                                           .definition = source.info.definition});
  table.may_defer_key = refills && target_.can_defer_keys();
  target_.check_is_not_source(table.target, source.info);
  losses_.note_types(target_, table.target, after);
  if (!lost.empty() && !refills) table.note_loss(lost);
  if (replaced && !refills && !table.identity.empty() && target_.is_empty(table.target)) {
    table.note_loss("the target table was dropped");
  } else if ((replaced || state.identity.empty()) && !refills && source.info.version != 0 && replaces(source.info) &&
             !target_.was_loaded(table) && target_.is_empty(table.target)) {
    table.note_loss("the sink did not receive its snapshot");
  }
  if (replaced) table.orphans.clear();
  if (options_.keeps_dropped_columns || !replaces(source.info)) track_orphans(table, before, after, refills);
  const TargetState now = target_.inspect(table.target);
  if (source.info.has_column_ids) table.columns = std::move(after);
  table.identity = now.identity;
  table.revision = now.revision;
}

}  // namespace sluice::mirror
