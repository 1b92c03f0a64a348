// SPDX-License-Identifier: Apache-2.0
#include "table_adapter.hpp"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

#include "bulk_writer.hpp"

namespace sluice::mirror {
namespace {

std::string columns_checksum(std::vector<TrackedColumn> columns) {
  for (TrackedColumn& column : columns) {
    column.not_null = false;
    column.key_position = 0;
  }
  return fmt::format("{:x}", cdc::Fingerprint().add(encode_columns(columns)).value());
}

Mark dropped_mark(Copy copy) {
  std::string text = copy.source + " was dropped or renamed, or is no longer captured. Its copy keeps the old rows";
  return {.copy = std::move(copy), .code = kDroppedCode, .text = std::move(text)};
}

}  // namespace

void TableAdapter::start_attempt() {
  followed_.clear();
  for (const auto& [key, table] : derived_tables_) derived_.forget(table);
  derived_tables_.clear();
  rows_.start_transaction();
}

void TableAdapter::next_record() {
  work_.next_record();
  rows_.next_record();
}

TargetState TableAdapter::inspect(const TargetName& target) {
  const auto facts = definitions_.inspect(target.table);
  if (!facts) return {};
  cdc::Fingerprint revision;
  for (const auto& names : {facts->columns, facts->key}) {
    for (const std::string& name : names.value_or(std::vector<std::string>())) revision.add(name);
  }
  return {.identity = facts->identity, .revision = fmt::format("{:x}", revision.value())};
}

// A repeated reload must decide as the first attempt did, whatever that has written since.
bool TableAdapter::needs_staging(const TargetName& target, std::uint64_t offset) {
  const std::string name = fmt::format("reload:{}:{}", work_.origin.full_topic(), offset);
  return work_.pinned(target.table, name, [&] { return is_empty(target) ? "empty" : "rows"; }) == "rows";
}

bool TableAdapter::was_loaded(const TrackedTable& table) {
  return table.identity.empty() && work_.state.get(kAdoptedEntries + table.source).has_value();
}

// The engine tracks an adopted table only from its first event, which may follow the marker of a migration much later.
bool TableAdapter::follow_traced(const cdc::TableInfo& info, std::string_view adopted, const std::vector<TrackedColumn>& columns) {
  const auto target = work_.state.get(kTracedEntries + info.label());
  if (!target || !info.has_column_ids) return false;
  if (!adopted.ends_with(' ')) return true;
  if (!definitions_.inspect(*target)) return false;
  const Copy copy{.source = info.label(), .target = *target, .connector = info.connector};
  work_.flush();  // the rejection of an earlier row must not be caught below
  try {
    definitions_.follow({.copy = copy,
                         .topic = std::string(adopted.substr(0, adopted.find(' '))),
                         .source_id = info.origin + '/' + info.id,
                         .columns = columns,
                         .was_loaded = true});
  } catch (const OutcomeError& error) {
    if (error.outcome().scope != OutcomeScope::kRecord) throw;
    work_.marks.add(Marks::incomplete(copy, error.what()));
  }
  return true;
}

// The earlier version of the sink did not store the columns, so the first migration cannot be traced unless an event has preceded it.
void TableAdapter::note_marker(const cdc::TableInfo& info, cdc::Marker::Kind kind, const std::vector<TrackedColumn>& columns) {
  const std::string key = kAdoptedEntries + info.label();
  const auto adopted = work_.state.get(key);
  if (!adopted) return;
  const std::string seen = adopted->substr(adopted->find(' ') + 1);
  const Copy copy{.source = info.label(), .connector = info.connector};
  if (kind == cdc::Marker::Kind::kBulk) {
    if (seen.empty()) work_.marks.add(Marks::incomplete(copy, kMissedBulkChange));
  } else if (kind == cdc::Marker::Kind::kGone) {
    work_.state.set(key, std::nullopt);
    if (!seen.empty()) return;
    work_.marks.add(dropped_mark(copy));
    work_.context.remove_table(copy.source);
  } else if (follow_traced(info, *adopted, columns)) {
    return;
  } else if (info.fork == 0 && (seen.empty() || seen == columns_checksum(columns))) {
    work_.marks.add({.copy = copy,
                     .code = kColumnsChangedCode,
                     .text = fmt::format("the columns of table {} have changed, and the sink has not seen the earlier ones", copy.source)});
  }
}

void TableAdapter::ignore_truncate(const Copy& copy, std::uint64_t offset) {
  const std::string rows = work_.pinned(copy.target, fmt::format("truncate:{}:{}", work_.origin.full_topic(), offset),
                                        [&] { return work_.is_empty(work_.layouts.live(copy.target)) ? "none" : "some"; });
  if (rows == "none") return work_.marks.clear(copy);
  const std::string reason = fmt::format("it was truncated or read again, but apply_truncates is off and {} has rows", copy.target);
  work_.marks.add(Marks::incomplete(copy, reason));
}

void TableAdapter::note_abandoned(const TrackedTable& table) {
  work_.state.set(kAdoptedEntries + table.source, std::nullopt);
  work_.marks.clear(copy_of(table));
  const bool exists = definitions_.inspect(table.target.table).has_value();
  // An attempt that did not commit may have created a staging table before the target was dropped.
  if (exists || work_.inspect(work_.layouts.staging(table.target.table).name)) definitions_.drop_staging(table.target.table);
  if (!exists) return;
  work_.marks.add(table.left_over.empty() ? dropped_mark(copy_of(table)) : Marks::left_over(copy_of(table), table.left_over));
  Layout layout = work_.layouts.get(table.target.table);
  if (layout.source == table.source) layout.source.clear();
  work_.layouts.save(table.target.table, layout);
}

// The layout is stored before the target is created or renamed. An adopted table may have none.
void TableAdapter::note_skipped_name(const TrackedTable& table) {
  work_.marks.clear(copy_of(table));
  const Layout& layout = work_.layouts.get(table.target.table);
  const auto is_own = [&](const auto& claim) { return claim.first.substr(1).starts_with(work_.state.prefix()); };
  const bool has_written = layout.source_id == table.origin + '/' + table.id && std::ranges::all_of(layout.claims, is_own);
  if (work_.state.get(kAdoptedEntries + table.source)) {
    work_.state.set(kAdoptedEntries + table.source, std::nullopt);
    work_.context.remove_table(table.source);
  } else if (!has_written) {
    return;
  }
  work_.flush();  // the rejection of an earlier row must not be caught below
  try {
    if (has_written) return note_abandoned(table);
    if (work_.inspect(table.target.table)) work_.marks.add(dropped_mark(copy_of(table)));
  } catch (const OutcomeError& error) {
    if (!is_table_fault(error)) throw;
    work_.marks.add(dropped_mark(copy_of(table)));
  }
}

bool TableAdapter::has_foreign_rows(const TargetName& target, const cdc::TableInfo& info) {
  if (work_.state.get(kAdoptedEntries + info.label())) return false;
  // The layout is stored before the first row, so it identifies the rows of a transaction that a crash has interrupted.
  const Layout& layout = work_.layouts.get(target.table);
  if (layout.source == info.label() || layout.source_id == info.origin + '/' + info.id) return false;
  work_.flush();  // the rejection of an earlier row must not be caught below
  try {
    return work_.inspect(target.table) && !is_empty(target);
  } catch (const OutcomeError& error) {
    if (!is_table_fault(error)) throw;
    work_.context.log(LogLevel::kWarn, fmt::format("{} cannot be read, so it counts as having rows: {}", target.label(), error.what()));
    return true;
  }
}

// The engine does this for tables whose snapshots replace the rows.
void TableAdapter::check_single_writer(const Wanted& wanted) {
  const Layout& layout = work_.layouts.get(wanted.copy.target);
  const bool is_other = layout.source != wanted.copy.source || layout.topic != wanted.topic;
  if (layout.source.empty() || !is_other || !reads_topic_(layout.topic) || !work_.inspect(wanted.copy.target)) return;
  throw TransientError("mirror.same_target",
                       fmt::format("{} from {} cannot use {}, which mirrors {} from {}", wanted.copy.source, wanted.topic,
                                   wanted.copy.target, layout.source, layout.topic),
                       {.hint = "Give each table its own target, for example with {topic}. If the other table is gone, drop the target."});
}

// Call before a new snapshot changes the tables that the queued events need.
void TableAdapter::stop_retries(const std::string& table) {
  const bool is_queued = work_.origin.name.empty();
  if (is_queued || work_.atomicity == Atomicity::kTransaction) return;
  work_.state.set_committed(kRefillingEntries + table, "");
  work_.checkpoint();
}

// Ends the problems that a snapshot cures.
void TableAdapter::begin_refill(const TrackedTable& table) {
  const std::string& name = table.target.table;
  work_.settle_reports(name);
  if (table.frozen) stop_retries(name);
  // The start of an earlier reload may have been held, and discarded with its queue.
  const Layout& layout = work_.layouts.get(name);
  if (layout.has_staging || (layout.is_known && work_.inspect(work_.layouts.staging(name).name))) definitions_.drop_staging(name);
  work_.marks.clear(copy_of(table));
  work_.marks.clear(unknown_copy(table.topic));
  work_.forget_pins(name);
  work_.state.set(kAdoptedEntries + table.source, std::nullopt);
}

std::string TableAdapter::follow(const SchemaChange& change) {
  const TrackedTable& table = *change.table;
  const std::string& name = change.target.table;
  Wanted wanted{.copy = copy_of(table),
                .topic = table.topic,
                .source_id = change.has_column_ids && !change.merges ? table.origin + '/' + table.id : "",
                .columns = change.after,
                .refills = change.refills,
                .can_reload = !change.shared,
                .was_loaded = was_loaded(table),
                .keeps_rows = change.keeps_rows,
                .definition = std::string(change.definition)};
  const bool is_same_table = !wanted.source_id.empty() && work_.layouts.get(name).source_id == wanted.source_id;
  if (is_same_table && was_moved(change.target)) {
    // A crash has interrupted the rename, and the events of the old topic have come first. The repeated rename discards them.
    throw TransientError("mirror.held", fmt::format("table {} is being renamed to {}", name, work_.layouts.get(name).moved_to));
  }
  if (change.shared && work_.options.exclusive_targets && !is_same_table) check_single_writer(wanted);
  // An adopted table owns its target before its first event.
  const std::string& owner = work_.layouts.get(name).source;
  if (owner != table.source && work_.options.apply_truncates &&
      work_.state.get(kAdoptedEntries + owner) == work_.layouts.get(name).topic + ' ')
    check_single_writer(wanted);
  if (change.refills) {
    begin_refill(table);
  } else if (change.had_snapshot || !table.identity.empty()) {
    // The engine finds this too, but not when the transaction is repeated and the table has rows.
    const auto facts = definitions_.inspect(name);
    const bool was_adopted = wanted.was_loaded && work_.state.get(kAdoptedTargetEntries + table.source);
    if (wanted.was_loaded ? !facts && was_adopted : !facts || (facts->identity != table.identity && is_empty(change.target))) {
      const bool was_there = !table.identity.empty() || wanted.was_loaded;
      work_.mark_at_once(
          Marks::incomplete(wanted.copy, was_there ? "the target table was dropped" : "the sink did not receive its snapshot"));
    }
  }
  if (wanted.was_loaded && !change.refills)
    work_.state.set(kAdoptedEntries + table.source, table.topic + ' ' + columns_checksum(change.after));
  for (TrackedColumn& column : derived_columns(name)) {
    if (std::ranges::count(change.after, column.name, &TrackedColumn::name) == 0) wanted.columns.push_back(std::move(column));
  }
  definitions_.follow(wanted);
  const auto is_gone = [&](const TrackedColumn& old) {
    return std::ranges::none_of(change.after, [&](const TrackedColumn& column) { return column.id == old.id && column.name == old.name; });
  };
  if (change.merges && std::ranges::any_of(change.before, is_gone)) {
    work_.marks.add({.copy = wanted.copy,
                     .code = kColumnsChangedCode,
                     .text = fmt::format("{} has lost or renamed a column, which the sink does not follow in the shared table {}",
                                         table.source, name)});
  }
  return "";
}

// A column that the target's owner has added is taken to be computed.
std::vector<std::string> TableAdapter::missing_generated(const TargetName& target, std::vector<std::string> names) {
  const auto present = definitions_.inspect(target.table).value_or(TableFacts()).columns.value_or(std::vector<std::string>());
  std::erase_if(names, [&](const std::string& name) { return std::ranges::count(present, name) > 0; });
  return names;
}

std::vector<TrackedColumn> TableAdapter::derived_columns(const std::string& table) {
  std::vector<TrackedColumn> columns;
  std::ranges::copy_if(work_.layouts.get(table).columns, std::back_inserter(columns), &TrackedColumn::is_derived);
  if (columns.empty() || work_.layouts.get(table).is_outdated) return columns;
  const auto present = definitions_.inspect(table).value_or(TableFacts()).columns.value_or(std::vector<std::string>());
  std::erase_if(columns, [&](const TrackedColumn& column) { return std::ranges::count(present, column.name) == 0; });
  return columns;
}

// Only a table with fixed columns needs the derived ones in its layout.
bool TableAdapter::replaces_rows(const TargetName& target) {
  const auto facts = definitions_.inspect(target.table);
  return !facts || !facts->columns || facts->adds_columns;
}

std::vector<std::string> TableAdapter::missing_derived(const TargetName& target, std::vector<std::string> names) {
  if (names.empty() || replaces_rows(target)) return {};
  for (const TrackedColumn& column : derived_columns(target.table)) std::erase(names, column.name);
  return missing_generated(target, std::move(names));
}

void TableAdapter::add_derived(const TrackedTable& table, const std::vector<TrackedColumn>& columns) {
  if (replaces_rows(table.target)) return;
  const Layout& layout = work_.layouts.get(table.target.table);
  if (layout.columns.empty()) return;  // events without a schema
  Wanted wanted{.copy = copy_of(table), .topic = table.topic, .columns = layout.columns};
  std::erase_if(wanted.columns, [](const TrackedColumn& column) { return column.is_derived; });
  if (std::ranges::count(wanted.columns, 0, &TrackedColumn::id) == 0) wanted.source_id = layout.source_id;
  for (const std::vector<TrackedColumn>& derived : {derived_columns(table.target.table), columns}) {
    for (const TrackedColumn& column : derived) {
      if (std::ranges::count(wanted.columns, column.name, &TrackedColumn::name) == 0) wanted.columns.push_back(column);
    }
  }
  definitions_.follow(wanted);
}

// A table that cannot be read may have any rows.
bool TableAdapter::has_more_rows(const TargetName& target, std::uint64_t count) {
  work_.barrier(target.table);
  try {
    return work_.target.has_more_rows(work_.layouts.live(target.table), count);
  } catch (const OutcomeError& error) {
    if (!is_table_fault(error)) throw;
    work_.context.log(LogLevel::kWarn, fmt::format("cannot count the rows of {}: {}", target.label(), error.what()));
    return true;
  }
}

std::string TableAdapter::remove(const TargetName& target, const TargetName& successor) {
  return definitions_.remove(target.table, successor.table);
}

TrackedTable TableAdapter::stored_owner(const std::string& table) const {
  const auto stored = work_.state.get(kTrackedEntries + table);
  return stored ? TrackedTable::decode(*stored) : TrackedTable();
}

// A rename stays uncommitted while its table is held, so the next rename can move the table on.
bool TableAdapter::was_moved(const TargetName& target) {
  if (work_.atomicity == Atomicity::kTransaction) return false;  // the target moves when the rename commits
  std::string name = target.table;
  if (work_.layouts.get(name).moved_to.empty() || definitions_.inspect(name) || stored_owner(name).retired) return false;
  for (std::set<std::string> seen; seen.insert(name).second;) {
    name = work_.layouts.get(name).moved_to;
    if (name.empty()) break;
    if (definitions_.inspect(name)) return true;
  }
  return false;
}

void TableAdapter::note_swap(const TrackedTable& table) {
  if (!was_moved(table.target)) return;
  work_.barrier(table.target.table);
  work_.layouts.save(table.target.table, {});
}

void TableAdapter::note_queued_cascade(const TrackedTable& table, const std::string& id) {
  give_up_bulk_rows(work_, table.target.table, id);
}

void TableAdapter::rename(const TargetName& from, const TargetName& to) {
  std::string source = work_.layouts.get(from.table).source;
  // An attempt that did not commit may have abandoned the table, which removes the source from its layout.
  if (source.empty()) source = stored_owner(from.table).source;
  work_.marks.clear({.source = source, .target = from.table});
  definitions_.rename(from.table, to.table);
}

// Only a rename, which arrives in another topic, can drop the staging table ahead of the events that need it.
void TableAdapter::check_reload(const TrackedTable& table) {
  const Layout& layout = work_.layouts.get(table.target.table);
  if (layout.has_staging || layout.staging_identity.empty()) return;
  throw TransientError("mirror.held", fmt::format("table {} is being renamed", table.target.table));
}

void TableAdapter::drop_staging(const TargetName& target) {
  if (!stored_owner(target.table).held.empty()) stop_retries(target.table);
  definitions_.drop_staging(target.table);
}

void TableAdapter::finish_staging(const TrackedTable& table) {
  work_.barrier(table.target.table);
  definitions_.check_staging(table.target.table);
  // A repeated call publishes nothing, so it must keep the marks that are newer than the first.
  const bool publishes = work_.layouts.get(table.target.table).has_staging && work_.inspect(work_.layouts.staging(table.target.table).name);
  if (publishes && !table.needs_another_reload()) {
    work_.marks.clear(copy_of(table), /*at_once=*/work_.atomicity != Atomicity::kTransaction);
    work_.marks.before_commit();
    work_.checkpoint();
  }
  definitions_.publish(table.target.table);
}

bool TableAdapter::write_bulk(const BulkOperation& operation, WriteOptions options) {
  const auto is_outdated = [&](const TrackedTable* table) { return work_.layouts.get(table->target.table).is_outdated; };
  // A reload that had no rows leaves its empty table outdated until the first write.
  for (const TrackedTable* const read : std::span(operation.tables).subspan(1)) {
    if (is_outdated(read) && !work_.layouts.get(read->target.table).has_staging) definitions_.redefine(read->target.table);
  }
  const auto lacks_rows = [&](const TrackedTable* table) { return is_outdated(table) || work_.marks.find_incomplete(copy_of(*table)); };
  if (std::ranges::any_of(std::span(operation.tables).subspan(1), lacks_rows)) return false;
  const std::string& name = operation.tables.at(0)->target.table;
  if (options.staging) return write_bulk_rows(work_, work_.layouts.staging(name), operation);
  return is_outdated(operation.tables[0]) || write_bulk_rows(work_, work_.layouts.live(name), operation);
}

void TableAdapter::write(const TargetName& target, RowChange& change, WriteOptions options) {
  const std::string& name = target.table;
  work_.note_use(name);
  if (options.staging) return rows_.write(work_.layouts.staging(name), change);
  const Layout& layout = work_.layouts.get(name);
  // An outdated table keeps its old rows until the reload ends.
  if (layout.is_outdated && layout.has_staging) return;
  if (layout.is_outdated) definitions_.redefine(name);
  if (change.operation == ChangeOperation::kTruncate && layout.claims.size() <= 1) {
    work_.marks.clear({.source = layout.source, .target = name});
    work_.marks.clear(unknown_copy(work_.origin.full_topic()));
  }
  rows_.write(work_.layouts.live(name), change);
}

bool TableAdapter::write_block(const TargetName& target, RowChange& first, const BlockRows& rows, WriteOptions options) {
  const std::string& name = target.table;
  work_.note_use(name);
  const bool is_current = options.staging || !work_.layouts.get(name).is_outdated;
  if (is_current && rows_.write_block(options.staging ? work_.layouts.staging(name) : work_.layouts.live(name), first, rows)) return true;
  write(target, first, options);
  return false;
}

}  // namespace sluice::mirror
