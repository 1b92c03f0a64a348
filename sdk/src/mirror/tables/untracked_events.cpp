// SPDX-License-Identifier: Apache-2.0
// TableAdapter's handling of the events that have no table header, such as Debezium's, and of dead letters.
#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

#include "table_adapter.hpp"

namespace sluice::mirror {
namespace {

constexpr std::size_t kRejectedRowsMax = 1000;

std::string rejected_rows_of(const std::string& table) {
  return "rejected/" + cdc::json_quote(table);
}

// The entry has the offset of the row's last event, if that was rejected.
std::string rejected_row(const std::string& table, const RowChange& change) {
  std::string key;
  append_json_object(change.match, key);
  return fmt::format("{}{:x}", rejected_rows_of(table), cdc::Fingerprint().add(key).value());
}

}  // namespace

Copy TableAdapter::untracked_copy(const RowChange& change, const cdc::TableInfo* info) {
  const SourceName source{.stream = work_.origin.stream,
                          .topic = work_.origin.topic,
                          .database = change.database,
                          .schema = change.source_schema,
                          .table = change.source_table};
  return {.source = cdc::TableInfo{.schema = std::string(source.schema), .name = std::string(source.table)}.label(),
          .target = work_.target.name_of(source),
          .connector = info == nullptr ? "" : info->connector};
}

const Copy& TableAdapter::follow_untracked(const Record& record, const RowChange& change, const cdc::TableInfo* info) {
  const std::string_view columns = change.source_columns.empty() ? header_or_empty(record, cdc::kRowSchemaHeader) : change.source_columns;
  const std::string table = fmt::format("{}\n{}\n{}", change.database, change.source_schema, change.source_table);
  if (const auto found = followed_.find(table); found != followed_.end() && found->second.columns == columns) return found->second.copy;
  const Wanted wanted{
      .copy = untracked_copy(change, info), .topic = work_.origin.full_topic(), .columns = track_columns(change.source_columns)};
  const Copy& copy = wanted.copy;
  if ((work_.options.apply_truncates && !work_.options.merges_untracked) || work_.options.exclusive_targets) check_single_writer(wanted);
  const bool truncates = change.operation == ChangeOperation::kTruncate;
  const std::string known_key = fmt::format("{}{} {}", kUntrackedEntries, wanted.topic, copy.target);
  if (!definitions_.inspect(copy.target) && work_.state.get(known_key) && !truncates) {
    work_.mark_at_once(Marks::incomplete(copy, "the target table was dropped"));
  }
  // A truncate event may not know the columns.
  if (truncates && wanted.columns.empty() && !work_.inspect(copy.target)) return (followed_[table] = {"none", copy}).copy;
  definitions_.follow(wanted);
  // Several tables of one topic leave the name of the first.
  if (!work_.state.get(known_key) || !work_.options.merges_untracked) work_.state.set(known_key, copy.source);
  // Without a schema, the target takes whatever fields an event has.
  if (!columns.empty()) {
    const std::string signature(untracked_.signature(record, change));
    const std::string signature_key = fmt::format("columns/{} {}", wanted.topic, copy.source);
    work_.marks.compare_columns(copy, work_.state.get(signature_key).value_or(""), signature);
    work_.state.set(signature_key, signature);
  }
  return (followed_[table] = {std::string(columns), copy}).copy;
}

void TableAdapter::apply_untracked(const Record& record, std::string_view topic, AppliedChanges& applied, bool /*optimistic*/) {
  const auto decode = [&](AppliedChanges& filter) { return decoder_.decode(record, filter); };
  RowChange* const change = untracked_.read(record, applied, decode, [&](const RowChange& first) {
    const Copy& copy = follow_untracked(record, first, first.source);
    const std::string prefix = fmt::format("{}{} ", kUntrackedEntries, topic);
    for (const auto& [key, source] : work_.state.list(prefix)) {
      work_.marks.add(
          Marks::incomplete({.source = source, .target = key.substr(prefix.size()), .connector = copy.connector}, kLostInFailover));
    }
  });
  if (change == nullptr) return;
  const Copy& copy = follow_untracked(record, *change, change->source);
  complete_untracked(copy, *change);
  write_untracked(copy, *change);
}

void TableAdapter::complete_untracked(const Copy& copy, RowChange& change) {
  if (change.derived.empty()) return;
  const auto [entry, is_first] = derived_tables_.try_emplace("derived/" + cdc::json_quote(copy.target) + copy.source);
  auto& [key, table] = *entry;
  if (is_first) {
    table = TrackedTable::decode(work_.state.get(key).value_or("{}"));
    table.target.table = copy.target;
    table.source = copy.source;
    table.connector = copy.connector;
    table.topic = work_.origin.full_topic();
  }
  if (derived_.complete(table, {}, change, is_new_untracked_row(change))) work_.state.set(key, table.encode());
}

void TableAdapter::check_not_shared(const Copy& copy) {
  for (const auto& [key, source] : work_.state.list(kUntrackedEntries)) {
    const std::string topic = key.substr(0, key.find(' ')).substr(std::string_view(kUntrackedEntries).size());
    const bool is_other = source != copy.source || topic != work_.origin.full_topic();
    if (!is_other || key.substr(key.find(' ') + 1) != copy.target || !reads_topic_(topic)) continue;
    throw TransientError("mirror.same_target",
                         fmt::format("a truncate of {} would erase the rows of {} in {}", copy.source, source, copy.target),
                         {.hint = "Give each table its own target, for example with {topic}, or set apply_truncates = false."});
  }
}

void TableAdapter::write_untracked(const Copy& copy, RowChange& change) {
  if (change.operation == ChangeOperation::kTruncate) {
    if (!work_.inspect(copy.target)) return;
    if (!work_.options.apply_truncates) return ignore_truncate(copy, change.offset);
    if (work_.options.merges_untracked) check_not_shared(copy);
    for (const auto& [key, offset] : work_.state.list(rejected_rows_of(copy.target))) work_.state.set(key, std::nullopt);
  } else if (work_.state.has_any(rejected_rows_of(copy.target))) {
    // The old and the new key of a moved row both get a later event.
    RowChange moved = change;
    moved.is_partial = false;
    if (const auto removal = split_key_change(moved)) work_.state.set(rejected_row(copy.target, *removal), std::nullopt);
    work_.state.set(rejected_row(copy.target, moved), std::nullopt);
  }
  write({.table = copy.target}, change, {});
}

void TableAdapter::note_rejection(const Record& record, const Outcome& rejection) {
  Copy copy = unknown_copy(work_.origin.full_topic());
  try {
    AppliedChanges unfiltered;
    const cdc::TableInfo* const info = infos_.read(record);
    if (info != nullptr) copy = {.source = info->label(), .connector = info->connector};
    if (const RowChange* const change = decoder_.decode(record, unfiltered)) {
      copy = untracked_copy(*change, info);
      const std::string key = rejected_row(copy.target, *change);
      const bool is_retriable = !change->match_whole_row && !change->changes_key && change->operation != ChangeOperation::kTruncate &&
                                work_.state.list("rejected/").size() < kRejectedRowsMax;
      work_.state.set(key, is_retriable ? std::optional(fmt::format("{} {}", work_.origin.full_topic(), record.offset())) : std::nullopt);
    }
  } catch (const RecordError&) {  // NOLINT(bugprone-empty-catch): the mark then names no target
  }
  work_.marks.add(Marks::incomplete(std::move(copy), "an event was rejected: " + rejection.text));
}

void TableAdapter::apply_retried(const Record& record) {
  const cdc::TableInfo* const info = infos_.read(record);
  AppliedChanges unfiltered;
  RowChange* const change = cdc::is_covered(record, info) ? nullptr : decoder_.decode(record, unfiltered);
  if (change == nullptr) return;
  const Copy copy = untracked_copy(*change, info);
  const std::string origin = fmt::format("{} {}", work_.origin.full_topic(), record.abi().origin->offset);
  work_.marks.drop_acknowledged();
  const bool is_last = work_.state.get(rejected_row(copy.target, *change)) == origin;
  const bool is_allowed = change->operation != ChangeOperation::kTruncate && (is_last || work_.options.applies_late_retries);
  if (!is_allowed || work_.atomicity == Atomicity::kPerTable) {
    throw RecordError(work_.options.record_error, "a retried change event could replace a later change of its row",
                      {.hint = "Request a snapshot of the table, and purge the dead letters."});
  }
  if (!definitions_.inspect(copy.target)) static_cast<void>(follow_untracked(record, *change, info));
  if (!is_last) work_.mark_at_once(Marks::incomplete(copy, "a retried dead letter may have replaced a newer change"));
  complete_untracked(copy, *change);
  write_untracked(copy, *change);
}

}  // namespace sluice::mirror
