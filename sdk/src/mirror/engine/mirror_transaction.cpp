// SPDX-License-Identifier: Apache-2.0
#include "mirror_transaction.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/blocks/batch.hpp>
#include <sluice/change/failover.hpp>

namespace sluice::mirror {
namespace {

using MarkerKind = cdc::Marker::Kind;
using Care = Remedies::Care;

constexpr std::size_t kRetryBytes = 16U << 20U;

constexpr std::int64_t kQueueBytesMax = std::int64_t{4} << 30U;

std::string foreign_rows_text(const TargetName& target) {
  return fmt::format("its target {} has rows that this sink has not written", target.label());
}

void set_held(TrackedTable& table, const Outcome& error) {
  table.held = error.text;
  table.hint = error.hint;
  if (error.code == kValuesLost) table.incomplete = table.held;
}

// For a record without a payload. The origin of a PostgreSQL table ends in its database, and so does the publication of a MySQL table.
SourceName source_name(const cdc::TableInfo& info, std::string_view topic) {
  const std::size_t slash = topic.find('/');
  std::string_view database = std::string_view(info.origin).substr(info.origin.find('/') + 1);
  if (info.publication.ends_with(']')) {
    database = std::string_view(info.publication).substr(0, info.publication.size() - 1).substr(info.publication.rfind('/') + 1);
    if (!info.schema.empty()) database = info.schema;
  }
  return {
      .stream = topic.substr(0, slash), .topic = topic.substr(slash + 1), .database = database, .schema = info.schema, .table = info.name};
}

// A snapshot makes up for a change that is missing or cannot be read.
std::optional<cdc::BulkChange> read_bulk_change(const Record& record) {
  try {
    return cdc::BulkChange::decode(header_or_empty(record, cdc::kBulkHeader));
  } catch (const RecordError&) {
    return std::nullopt;
  }
}

// The ids of another source table mean nothing, so columns are matched by name.
void match_columns_by_name(std::vector<TrackedColumn>& columns, const std::vector<TrackedColumn>& current) {
  for (TrackedColumn& column : columns) {
    const auto same = std::ranges::find(current, column.name, &TrackedColumn::name);
    column.id = same == current.end() ? -1 : same->id;
  }
}

// A MySQL source gets a new origin when it is set up again, but its publication begins with [server/database].
bool has_same_database(const TrackedTable& table, const cdc::TableInfo& info) {
  const std::string server = info.publication.substr(0, info.publication.find(']') + 1);
  return table.origin == info.origin || (server.starts_with('[') && table.publication.find(server) != std::string::npos);
}

bool mirrors_same_table(const TrackedTable& owner, const cdc::TableInfo& info) {
  return (owner.id == info.id && owner.origin == info.origin) || (owner.source == info.label() && has_same_database(owner, info));
}

// Makes a `gone` marker supersede the table's events in other topics, as a snapshot would.
void supersede_topics(TrackedTable& table, const Record& marker, std::string_view topic, const cdc::TableInfo& info) {
  table.topic = topic;
  table.generation = header_or_empty(marker, cdc::kGenerationHeader);
  table.version = info.version + 1;
}

}  // namespace

MirrorTransaction::MirrorTransaction(const Parts& parts, Remedies& remedies)
    : parts_(parts),
      target_(parts.target),
      remedies_(remedies),
      tables_(parts.store),
      queues_(parts.store),
      mirror_(target_, parts.options, tables_, queues_, parts.losses, parts.counter, remedies.care == Care::kFast) {}

const EventSource* MirrorTransaction::source_of(const Record& record) {
  const std::string_view table = header_or_empty(record, cdc::kTableHeader);
  if (table.empty()) return nullptr;
  const std::string_view columns = header_or_empty(record, cdc::kColumnsHeader);
  const std::string_view last = source_key_;
  if (last_source_ != nullptr && last.size() == table.size() + columns.size() && last.starts_with(table) && last.ends_with(columns)) {
    return last_source_;
  }
  last_source_ = nullptr;
  source_key_.assign(table).append(columns);
  if (const auto found = sources_.find(source_key_); found != sources_.end()) return last_source_ = &found->second;
  EventSource source;
  try {
    source.info = cdc::TableInfo::decode(table);
    source.columns = track_columns(columns);
  } catch (const RecordError&) {
    has_untracked_record_ = true;
    throw;
  }
  source.info.has_column_ids = source.info.has_column_ids && source.info.column_ids.size() == source.columns.size();
  for (std::size_t i = 0; source.info.has_column_ids && i < source.columns.size(); ++i) source.columns[i].id = source.info.column_ids[i];
  for (TrackedColumn& column : source.columns) column.generated = std::ranges::count(source.info.generated, column.name) > 0;
  return last_source_ = &sources_.emplace(source_key_, std::move(source)).first->second;
}

bool MirrorTransaction::ends_transaction(const Record& record) {
  if (const cdc::Part part = cdc::Part::of(record); part.index + 1 < part.count) return false;
  const EventSource* const source = source_of(record);
  return source == nullptr || !source->info.atomic || !parts_.options.whole_transactions;
}

bool MirrorTransaction::apply(const Record& record, std::string_view topic, AppliedChanges& applied) {
  if (number_ + 1 >= remedies_.cut) return false;
  ++number_;
  target_.next_record();
  const cdc::Part part = cdc::Part::of(record);
  if (part.index == 0) event_start_ = number_;
  if (part.count > 0) {
    assemble(record, part, topic, applied);
    if (ends_transaction(record)) transaction_start_ = number_ + 1;
    return true;
  }
  const EventSource* const source = source_of(record);
  decode(record, source, topic, applied);
  if (source == nullptr || !source->info.atomic || !parts_.options.whole_transactions) transaction_start_ = number_ + 1;
  return true;
}

std::uint32_t MirrorTransaction::apply_block(const Record& first, const BlockRows& rows, std::string_view topic, AppliedChanges& applied) {
  if (!ends_transaction(first)) return 0;
  block_ = {.rows = &rows};
  const bool is_applied = apply(first, topic, applied);
  const std::optional<ChangePosition> last = std::exchange(block_, {}).last_written;
  if (!last) return is_applied ? 1 : 0;
  static_cast<void>(applied.advance(last->generation, last->commit, last->index));
  return rows.count;
}

void MirrorTransaction::apply_row(MixedRows& rows, std::string_view topic, AppliedChanges& applied) {
  row_change_ = rows.change();
  if (row_change_ != nullptr) rows_ = &rows;
  static_cast<void>(apply(rows_ != nullptr ? rows.bare_record() : rows.record(), topic, applied));
  rows_ = nullptr;
}

// After a seek, the log delivers the queued records again.
void MirrorTransaction::apply_queued(const std::string& topic, const std::string& queue, Progress& progress) {
  queues_.take(queue, SIZE_MAX,
               [&](const Record& record) { return record.offset() >= progress.next_offset || apply(record, topic, progress.applied); });
}

// A source transaction is divided only if it has itself used the table before altering it.
void MirrorTransaction::cut() {
  remedies_.cut = transaction_start_ > 1 ? transaction_start_ : event_start_;
  if (remedies_.cut <= 1) throw ConnectorError("mirror.state", "the target cannot alter a table that the same event has written");
}

// After a crash the source repeats an event from its first part. An event that lacks a part holds its table.
void MirrorTransaction::assemble(const Record& record, cdc::Part part, std::string_view topic, AppliedChanges& applied) {
  if (part.index == 0) assembled_.clear();
  if (part.index == 0 || part.index != next_part_) lacks_part_ = part.index != 0;
  next_part_ = part.index + 1;
  assembled_ += record.payload_or_empty();
  if (next_part_ < part.count) return;
  std::string packed;
  pack_record(record, packed);
  std::string_view bytes = packed;
  UnpackedRecord whole;
  if (!whole.read(bytes)) return;
  whole.remove_header(cdc::kPartHeader);
  whole.set_payload(lacks_part_ ? std::string_view("") : assembled_);
  decode(whole.record(), source_of(record), topic, applied);
  assembled_ = {};
  next_part_ = 0;
}

void MirrorTransaction::decode(const Record& record, const EventSource* source, std::string_view topic, AppliedChanges& applied) {
  if (source == nullptr) {
    if (record.is_tombstone()) return;
    has_untracked_record_ = true;
    if (!run_.key.empty()) start_run({.start = number_});
    return target_.apply_untracked(record, topic, applied, remedies_.care == Care::kFast);
  }
  const cdc::TableInfo& info = source->info;
  const cdc::Marker marker = cdc::Marker::of(record);
  if (cdc::is_covered(record, &info)) return;
  if (!retrying_ && cdc::follow_failover(record, info, applied)) note_failover(info, topic);
  Event event{.record = record, .topic = topic, .source = *source, .marker = marker.kind};
  if (record.is_tombstone()) {
    const bool is_bulk = marker.kind == MarkerKind::kBulk && !info.covered;
    const bool known = is_bulk || marker.kind == MarkerKind::kEnd || marker.kind == MarkerKind::kSchema ||
                       marker.kind == MarkerKind::kGone || marker.kind == MarkerKind::kMerge;
    if (!known || !applied.advance(header_or_empty(record, cdc::kGenerationHeader), marker.commit, marker.index)) return;
    if (is_bulk) event.bulk = read_bulk_change(record);
  } else if (rows_ != nullptr) {
    const ChangePosition& position = *row_change_->position;
    if (!applied.advance(position.generation, position.commit, position.index)) return;
    event.change = row_change_;
  } else {
    try {
      if (record.payload_or_empty().empty()) {
        throw RecordError("mirror.held", "a large event lacks some of its parts",
                          {.hint = "Remove the transforms, or exclude the large column."});
      }
      event.change = parts_.decoder.decode(record, applied);
      if (event.change == nullptr) return;
    } catch (const RecordError& error) {
      event.error = error.outcome();
    }
  }
  route(event);
}

// The tables of a topic share one position, so any of them may have a lost change.
void MirrorTransaction::note_failover(const cdc::TableInfo& info, std::string_view topic) {
  TrackedTable& table = tables_.lock(key_of(target_.name_of(source_name(info, topic)), info));
  if (!table.is_foreign_to(parts_.job)) table.note_loss(kLostInFailover);
  for (const auto& [key, other] : tables_.current("")) {
    if (other.is_foreign_to(parts_.job)) continue;
    if (other.topic == topic && !other.retired && !other.refused) tables_.lock(key).note_loss(kLostInFailover);
  }
}

// Source tables that share a target are tracked and held separately.
std::string MirrorTransaction::key_of(const TargetName& target, const cdc::TableInfo& info) const {
  return mirror_.replaces(info) ? target.label() : separate_key(target, info);
}

const MirrorTransaction::Route& MirrorTransaction::find_route(const Event& event) {
  const cdc::TableInfo& info = event.source.info;
  const std::string_view schema = event.change != nullptr ? event.change->schema : info.schema;
  const std::string_view table = event.change != nullptr ? event.change->table : info.name;
  Route& route = routes_[&event.source];
  if (route.tracked != nullptr && route.schema == schema && route.table == table) return route;
  SourceName name = source_name(info, event.topic);
  name.schema = schema;
  name.table = table;
  if (event.change != nullptr) name.database = event.change->database;
  route = {.schema = std::string(schema), .table = std::string(table), .target = target_.name_of(name)};
  route.key = key_of(route.target, info);
  route.tracked = &tables_.lock(route.key);
  return route;
}

// The source drops a table that it had renamed over another, before a snapshot has begun under the new name. A series of migrations does
// that if the source lags. Returns the target of the new name.
std::optional<TargetName> MirrorTransaction::replaced_target(const Event& event) {
  const cdc::TableInfo& info = event.source.info;
  if (event.marker != MarkerKind::kGone || event.vacancy() != cdc::Vacancy::kDropped || info.swapped || !mirror_.replaces(info))
    return std::nullopt;
  TargetName target = target_.name_of(source_name(info, event.topic));
  const TrackedTable& owner = tables_.lock(target.label());
  const bool is_replaced = !owner.identity.empty() && owner.source == info.label() && owner.id != info.id;
  return is_replaced ? std::optional(std::move(target)) : std::nullopt;
}

// A marker has no payload, so it does not show where a transform sends the table's events.
void MirrorTransaction::route_marker(const Event& event) {
  const cdc::TableInfo& info = event.source.info;
  const auto owned = [&](const TrackedTable& table) { return table.id == info.id && table.origin == info.origin; };
  if (!retrying_ && event.marker != MarkerKind::kEnd && event.marker != MarkerKind::kMerge)
    target_.note_marker(info, event.marker, event.source.columns);
  if (event.vacancy() != cdc::Vacancy::kDropped) return route_vacated(event);
  const TrackedTables tables = tables_.current(info.id);
  const std::optional<TargetName> replaced = replaced_target(event);
  if (replaced && std::ranges::none_of(tables, [&](const auto& entry) { return owned(entry.second); })) {
    TrackedTable unseen{.target = *replaced,
                        .job = std::string(parts_.job),
                        .connector = info.connector,
                        .origin = info.origin,
                        .id = info.id,
                        .source = info.label()};
    supersede_topics(unseen, event.record, event.topic, info);
    return remember_last_name(unseen);
  }
  for (const auto& [key, listed] : tables) {
    const bool is_concerned =
        listed.topic == event.topic || (replaced && listed.connector == info.connector && listed.version <= info.version);
    if (!owned(listed) || listed.retired || !is_concerned || (retrying_ && key != run_.key)) continue;
    // The table's old name remains while the start of the new name's snapshot is held.
    if (listed.source != info.label() && listed.version < info.version && event.marker != MarkerKind::kGone) continue;
    if (listed.has_foreign_rows && event.marker == MarkerKind::kMerge) mirror_.release(tables_.lock(key));  // the next row checks again
    if (listed.refused && event.marker != MarkerKind::kGone) continue;
    if (TrackedTable& table = tables_.lock(key); owned(table)) dispatch(key, table, nullptr, event);
  }
}

void MirrorTransaction::route(const Event& event) {
  if (event.change == nullptr && !event.bulk && !event.error) return route_marker(event);
  const cdc::TableInfo& info = event.source.info;
  const auto owned = [&](const TrackedTable& table) { return table.id == info.id && table.origin == info.origin; };
  const Route& found = find_route(event);
  const std::string& key = found.key;
  TrackedTable& table = *found.tracked;
  const bool begins = event.marker == MarkerKind::kBegin;
  const bool unchanged =
      info.version == table.version && table.topic == event.topic && table.job == parts_.job && table.publication == info.publication;
  if (owned(table) && !table.retired && !table.refused && !table.merges && !begins && !event.truncates() && unchanged) {
    return dispatch(key, table, nullptr, event);
  }
  const TrackedTable previous = table;
  if (claim(table, found.target, event)) dispatch(key, table, &previous, event);
}

// Names a table that would erase the rows of the event's table, or lose its own to it. Empty if there is none. All jobs from `sluice init`
// have the same connector keys and topics, so those identify a source only within one job.
std::string MirrorTransaction::other_owner(const TrackedTable& table, const TargetName& target, const Event& event) {
  const cdc::TableInfo& info = event.source.info;
  const auto is_same = [&](const TrackedTable& owner) { return owner.id == info.id && owner.origin == info.origin; };
  const auto succeeds = [&](const TrackedTable& owner) {
    return (owner.connector == info.connector || owner.topic == event.topic) &&
           (is_same(owner) || (owner.source == info.label() && (owner.job == parts_.job || has_same_database(owner, info))));
  };
  const auto describe = [&](const TrackedTable& owner) {
    return fmt::format("{} from {}{}", owner.source, owner.topic, owner.job == parts_.job ? "" : " of another daemon");
  };
  const bool is_live = !table.id.empty() && !table.retired && !table.refused;
  if (is_live && !succeeds(table)) return describe(table);
  const bool replaces = mirror_.replaces(info);
  // A source without snapshots may continue another's work.
  const bool joins = (!is_live || !is_same(table) || table.merges) && info.version != 0;
  const bool erases = replaces && (event.truncates() || info.version > table.version);
  if (!joins && !erases) return "";
  for (const TableStore::Writer& writer : tables_.writers_of(target)) {
    const TrackedTable& owner = *writer.table;
    // A sink that got a new key has left its rows behind.
    if ((replaces || writer.replaces) && !mirrors_same_table(owner, info) && !succeeds(owner)) return describe(owner);
  }
  const auto database = event.change != nullptr ? std::optional(event.change->database) : std::nullopt;
  return replaces ? target_.untracked_owner(target, info, database, table.id.empty()) : "";
}

// Whether the first snapshot of a table would erase rows that no mirror of that table has written.
bool MirrorTransaction::finds_foreign_rows(const TargetName& target, const cdc::TableInfo& info) {
  if (!mirror_.replaces(info) || !target_.has_foreign_rows(target, info)) return false;
  // The job may have got a new name.
  for (const TableStore::Writer& writer : tables_.writers_of(target)) {
    if (writer.replaces && !writer.table->is_unchecked && mirrors_same_table(*writer.table, info)) return false;
  }
  // An operator, or an attempt that did not commit, may have renamed the table's earlier target.
  return std::ranges::none_of(tables_.current(info.id), [&](const auto& entry) {
    const TrackedTable& old = entry.second;
    return old.id == info.id && old.origin == info.origin && !old.refused && !old.retired && target_.inspect(old.target).identity.empty() &&
           target_.inspect(target).identity == old.identity;
  });
}

// A source without snapshots may continue rows that another program has loaded. The table is held once an event would erase them.
void MirrorTransaction::guard_foreign_rows(TrackedTable& table, const Event& event) {
  if (!parts_.options.keep_existing_rows) {
    table.is_unchecked = false;
    table.began_with_rows = table.began_with_rows && !event.truncates();
    return;
  }
  const cdc::TableInfo& info = event.source.info;
  const auto has_rows = [&] { return !target_.inspect(table.target).identity.empty() && !target_.is_empty(table.target); };
  const bool is_found = table.is_unchecked && finds_foreign_rows(table.target, info);
  const bool empties = table.began_with_rows && event.truncates() && mirror_.replaces(info);
  if ((is_found && event.may_erase_rows()) || (empties && has_rows())) {
    throw RecordError("mirror.same_target", foreign_rows_text(table.target),
                      {.hint = "Rename that table at the target, or set the sink's `keep_existing_rows = false` to replace its rows."});
  }
  table.is_unchecked = false;
  table.began_with_rows = is_found || (table.began_with_rows && !empties);
}

// A table that was refused for its target's rows has missed events, so only a new snapshot can start it.
bool MirrorTransaction::stays_refused(const TargetName& target, const Event& event) {
  if (event.marker == MarkerKind::kBegin) return false;
  const std::string key = separate_key(target, event.source.info);
  if (!tables_.is_locked(key) && !tables_.list(event.source.info.id).contains(key)) return false;
  const TrackedTable& refusal = tables_.lock(key);
  return refusal.has_foreign_rows && !refusal.retired;
}

// Makes the event's table the owner of the target. Returns false if the event is to be skipped.
bool MirrorTransaction::claim(TrackedTable& table, const TargetName& target, const Event& event) {
  const cdc::TableInfo& info = event.source.info;
  const bool begins = event.marker == MarkerKind::kBegin;
  // Two sources can read the same table, or physical copies of it.
  const bool same = table.id == info.id && table.origin == info.origin && (table.connector == info.connector || table.topic == event.topic);
  // A later snapshot in another topic has superseded the event.
  if (same && mirror_.replaces(info) && info.version < table.version && table.topic != event.topic) {
    if (info.version != 0 || table.generation == header_or_empty(event.record, cdc::kGenerationHeader)) return false;
  }
  const bool vacant = table.id.empty() || table.retired;
  if ((vacant || !same) && info.phase == cdc::Phase::kPending && mirror_.replaces(info)) return false;
  if (table.id.empty() && stays_refused(target, event)) return false;
  // A migration tool uses the same name for each table that it builds.
  const bool has_no_copy = table.id.empty() || (table.retired && !same && table.columns.empty() && table.left_over.empty());
  if (has_no_copy && mirror_.replaces(info) && retire_if_renamed(table, target, event)) return false;
  const std::string owner = other_owner(table, target, event);
  const auto is_freed = [&] {
    if (!table.held.empty()) return false;
    return parts_.options.frees_dropped_targets ? target_.inspect(target).identity.empty() : begins && tables_.release_dropped(target);
  };
  const bool is_new = owner.empty() && table.id.empty();
  const bool needs_check = is_new && parts_.options.keep_existing_rows;
  // Only the first attempt reads the target for a warning, so that an unreadable table is not held.
  if (is_new && !needs_check && event.truncates() && remedies_.care == Care::kFast && finds_foreign_rows(target, info))
    parts_.losses.note_replaced_rows(target);
  // If the check fails, the next attempt holds the table, and dispatch repeats the check.
  if (needs_check) start_run({.key = key_of(target, info), .start = number_});
  const bool defers_check = needs_check && (!event.may_erase_rows() || remedies_.holds.contains(number_));
  const bool has_foreign_rows = needs_check && !defers_check && finds_foreign_rows(target, info);
  if (has_foreign_rows || (!owner.empty() && !is_freed())) {
    TrackedTable& refusal = tables_.lock(separate_key(target, info));
    const std::int64_t applied_version = std::max(refusal.version, same ? table.version : 0);
    refusal = {
        .target = target,
        .job = std::string(parts_.job),
        .connector = info.connector,
        .origin = info.origin,
        .id = info.id,
        .source = info.label(),
        .topic = std::string(event.topic),
        .version = applied_version,
        .refused = true,
        .incomplete = has_foreign_rows ? foreign_rows_text(target) : fmt::format("its target {} already mirrors {}", target.label(), owner),
        .has_foreign_rows = has_foreign_rows};
    return false;
  }
  if (!vacant && !begins && mirror_.replaces(info) && (!same || info.version > table.version)) {
    table.note_loss("the sink did not receive the start of its last snapshot");
  }
  if (!same) {
    if (!table.id.empty() && table.version != 0 && table.topic == event.topic && mirror_.replaces(info)) remember_last_name(table);
    match_columns_by_name(table.columns, event.source.columns);
    if (table.id.empty() && mirror_.replaces(info)) table.rows_max = 0;
  }
  table.left_over.clear();
  table.target = target;
  if (!retrying_) table.job = parts_.job;  // any job may retry the queue of a row without one
  table.publication = info.publication;
  table.connector = info.connector;
  table.origin = info.origin;
  table.id = info.id;
  table.source = info.label();
  table.topic = event.topic;
  table.generation = header_or_empty(event.record, cdc::kGenerationHeader);
  table.version = std::max(same ? table.version : 0, info.version);
  table.retired = table.refused = table.merges = table.has_foreign_rows = false;
  table.is_unchecked = table.is_unchecked || defers_check;
  return true;
}

void MirrorTransaction::dispatch(const std::string& key, TrackedTable& table, const TrackedTable* previous, const Event& event) {
  const cdc::TableInfo& info = event.source.info;
  const bool begins = event.marker == MarkerKind::kBegin && previous != nullptr;
  target_.note_event(table.target);
  const bool begins_merge = event.marker == MarkerKind::kMerge;
  if ((begins || begins_merge) && !table.held.empty() && mirror_.replaces(info) && !retrying_) {
    queues_.discard(key);
    table.held = table.hint = {};
    table.queued_bytes = 0;
    table.frozen = true;
    // A store waits for this write before it retries the queue, and a merge can be held again in the same state.
    tables_.touch(key);
  }
  // A table that will be replaced anyway stops taking changes rather than delay its reload.
  const bool may_freeze = event.marker != MarkerKind::kBegin && event.marker != MarkerKind::kEnd && !begins_merge && !table.frozen &&
                          mirror_.replaces(info) && (info.phase == cdc::Phase::kPending || table.reloading);
  const bool queued = !table.held.empty() && !retrying_;
  if (!queued && (key != run_.key || may_freeze != run_.may_freeze || event.marker != MarkerKind::kNone)) {
    start_run({.key = key, .start = number_, .may_freeze = may_freeze});
  }
  if (remedies_.freezes.contains(number_) && may_freeze) {
    table.frozen = true;
    run_.may_freeze = false;
  }
  if (const auto hold = remedies_.holds.find(number_); hold != remedies_.holds.end() && !queued) {
    queues_.discard(key);  // an operator may have deleted only the table's state
    set_held(table, hold->second);
  }
  if (!table.held.empty() && !retrying_) return hold(key, table, event);
  if (!retrying_) table.queued_bytes = 0;
  if (event.error) throw OutcomeError(*event.error);
  if (table.is_unchecked || table.began_with_rows) guard_foreign_rows(table, event);
  const bool reads = begins || (event.change != nullptr && event.change->is_snapshot_row);
  result_.activity[key] = {.event_time_us = event.record.origin_timestamp_us(),
                           .fills = reads && !info.marks_ends && info.phase == cdc::Phase::kSnapshot};
  if (begins) {
    mirror_.begin(table, *previous, event.source, event.record.offset());
    return parts_.losses.note_collations(target_, table, header_or_empty(event.record, cdc::kCollationsHeader));
  }
  if (begins_merge) return mirror_.begin_merge(table, event.source);
  if (event.marker == MarkerKind::kEnd) return mirror_.end(table, event.source);
  if (event.marker == MarkerKind::kBulk) return mirror_.apply_bulk(table, event.source, bulk_event(event));
  if (event.marker != MarkerKind::kGone) return mirror_.apply(table, event.source, event.change, block_);
  const std::optional<TargetName> replaced = table.refused || table.source == info.label() ? std::nullopt : replaced_target(event);
  if (replaced && (mirror_.remove_replaced(table, *replaced) || target_.inspect(table.target).identity.empty())) table.columns.clear();
  if (!table.refused && event.vacancy() != cdc::Vacancy::kDropped) mirror_.remove_vacated(table, event.vacancy());
  if (!table.refused) target_.note_abandoned(table);
  mirror_.release(table);
  if (table.topic != event.topic && table.id == info.id) supersede_topics(table, event.record, event.topic, info);
}

BulkEvent MirrorTransaction::bulk_event(const Event& event) const {
  const Record& record = event.record;
  return {.change = event.bulk,
          .source_columns = header_or_empty(record, cdc::kColumnsHeader),
          .id = fmt::format("{} {}", header_or_empty(record, cdc::kGenerationHeader), header_or_empty(record, cdc::kMarkerHeader)),
          .offset = record.offset(),
          .was_queued = retrying_};
}

// An endless queue would fill the target's disk and stop every table.
void MirrorTransaction::hold(const std::string& key, TrackedTable& table, const Event& event) {
  if (table.queued_bytes < 0) return;
  if (event.marker == MarkerKind::kBulk) mirror_.note_queued(table, bulk_event(event));
  const Record record = rows_ != nullptr ? rows_->record() : event.record;
  table.queued_bytes += std::ssize(record.payload_or_empty());
  if (table.queued_bytes <= kQueueBytesMax || !mirror_.replaces(event.source.info)) return queues_.push(key, record);
  queues_.discard(key);
  table.queued_bytes = -1;
}

void MirrorTransaction::start_run(Run run) {
  if (remedies_.care != Care::kFast) target_.flush();
  if (remedies_.care == Care::kCheckConstraints) target_.check_deferred_constraints();
  run_ = std::move(run);
}

void MirrorTransaction::retry(const std::string& key, std::size_t& tried) {
  TrackedTable& table = tables_.lock(key);
  if (table.held.empty() || table.queued_bytes < 0) return;
  if (!remedies_.holds.empty()) {
    set_held(table, remedies_.holds.begin()->second);
    return;
  }
  retrying_ = true;
  target_.shorten_lock_waits();
  const std::string topic = table.topic;
  const bool emptied = queues_.take(key, kRetryBytes, [&](const Record& record) {
    AppliedChanges unfiltered;  // repeated events were dropped before they were queued
    if (run_.key.empty()) run_.key = key;
    if (number_ + 1 < remedies_.cut) ++tried;
    return apply(record, topic, unfiltered);
  });
  if (emptied) table.held = table.hint = {};
}

MirrorTransaction::Result MirrorTransaction::finish() {
  start_run({.start = number_ + 1});
  target_.flush();
  queues_.save();
  result_.tables = tables_.save();
  return std::move(result_);
}

bool MirrorTransaction::remedy(const OutcomeError& error) {
  if (!target_.is_table_fault(error)) return false;
  if (remedies_.care == Care::kFast) {
    remedies_.care = Care::kFlushRuns;
    return true;
  }
  if (run_.key.empty()) {
    const bool at_commit = run_.start > number_;
    return at_commit && std::exchange(remedies_.care, Care::kCheckConstraints) != Care::kCheckConstraints;
  }
  if (run_.may_freeze) return remedies_.freezes.insert(run_.start).second;
  Outcome fault = error.outcome();
  if (std::string cure = target_.cure(error); !cure.empty()) fault.hint = std::move(cure);
  return remedies_.holds.emplace(run_.start, std::move(fault)).second;
}

}  // namespace sluice::mirror
