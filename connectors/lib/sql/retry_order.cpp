// SPDX-License-Identifier: Apache-2.0
// Targets store the hashes of the keys that this file builds, so their text must not change.
#include "connectors/lib/sql/retry_order.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include <sluice/mirror/table_target.hpp>

#include "connectors/lib/sql/text.hpp"
#include "connectors/lib/sql/upsert_codes.hpp"

namespace sluice::sql {
namespace {

using OrderKeys = mirror::UpsertOrder::Change;

OrderKeys order_keys_of_event(const mirror::RowChange& change) {
  const std::string table = fmt::format("{}\n{}\n{}\n", change.database, change.source_schema, change.source_table);
  OrderKeys keys{.writes = {table + "any row"}, .conflicts = {table + "truncate"}};
  const auto add_row = [&](const mirror::RowChange& row) {
    mirror::append_json_object(row.match, keys.writes.emplace_back(table));
    keys.conflicts.push_back(keys.writes.back());
  };
  if (change.operation == ChangeOperation::kTruncate) {
    std::swap(keys.writes, keys.conflicts);
  } else if (change.match_whole_row) {
    keys.uncertain = keys.conflicts.emplace_back(table + "row without a key");
    if (change.operation != ChangeOperation::kInsert) keys.writes.push_back(keys.uncertain);
  } else {
    add_row(change);
    if (!change.changes_key) return keys;
    mirror::RowChange moved = change;
    moved.is_partial = false;
    if (mirror::split_key_change(moved)) add_row(moved);
  }
  return keys;
}

// A sink may have renamed the field.
std::string_view name_in_record(const mirror::Field& field) {
  return field.value.exists() ? field.value.key() : field.name;
}

// Returns nothing if the record lacks a part of the key. If the names are unknown, a tombstone's whole key counts.
std::vector<mirror::Field> find_key_fields(const Record& record, const mirror::RowChange& change, std::span<const std::string> names,
                                           JsonDocument& document) {
  const std::string_view bytes = record.key_or_empty();
  std::vector<mirror::Field> members;
  const auto read_record_key = [&] {
    if (!members.empty() || !bytes.starts_with('{')) return;
    for (const JsonValue member : document.parse(bytes)) members.push_back({.name = member.key(), .value = member});
  };
  std::vector<mirror::Field> fields;
  for (const std::string& name : names) {
    if (const mirror::Field* const value = find_ignoring_case(change.values, name, name_in_record)) {
      fields.push_back(*value);
      continue;
    }
    read_record_key();
    if (const mirror::Field* const member = find_ignoring_case(members, name, name_in_record)) fields.push_back(*member);
  }
  if (!names.empty() && fields.size() == names.size()) return fields;
  if (names.size() > 1 || !record.has_key() || (names.empty() && !record.is_tombstone())) return {};
  if (!bytes.starts_with('{')) return {{.name = "", .bytes = bytes}};
  if (!names.empty()) return {};
  read_record_key();
  return members;
}

// A tombstone's bare key has neither a name nor a type, so only the texts of the values count.
std::string row_key_text(const mirror::RowChange& change, std::vector<mirror::Field> key) {
  std::ranges::sort(key, {}, [](const mirror::Field& field) { return lower_case(name_in_record(field)); });
  std::string text = fmt::format("{}\n{}\n", change.schema, change.table);
  for (const mirror::Field& field : key) {
    std::string value(field.value.exists() ? field.value.text() : field.bytes);
    if (value.empty() && field.value.exists() && field.value.kind() != JsonKind::kString) field.value.append_json(value);
    text.append(std::to_string(value.size())).append(":").append(value);
  }
  return text;
}

// An upsert sets only the columns of its fields, so only a tombstone or a row with the same fields replaces it.
OrderKeys order_keys_of_row(const mirror::RowChange& change, const std::string& row) {
  const std::string deleted = row + "\ndeleted";
  if (change.operation == ChangeOperation::kDelete) return {.writes = {row, deleted}, .conflicts = {row}, .replacements = {row}};
  if (change.operation == ChangeOperation::kInsert) return {.writes = {row}, .replacements = {deleted}};
  std::set<std::string_view> names;
  for (const mirror::Field& field : change.values) names.insert(name_in_record(field));
  std::string same_fields = row + "\nfields";
  for (const std::string_view name : names) same_fields.append("\n").append(name);
  return {.writes = {row, same_fields}, .conflicts = {row}, .replacements = {same_fields, deleted}};
}

}  // namespace

void RetryOrder::begin(OrderStore* store, const Batch& batch, bool is_last_attempt) {
  end();
  batch_ = &batch;
  store_ = store;
  if (store == nullptr) return;
  partition_ = ordered_partition(batch.abi());
  has_note_ = store->has_note(partition_);
  is_last_attempt_ = is_last_attempt;
  tracks_writes_ = has_note_ || is_last_attempt;
}

void RetryOrder::end() {
  batch_ = nullptr;
  has_note_ = is_last_attempt_ = tracks_writes_ = false;
  store_ = nullptr;
  locked_.clear();
  last_attempt_.clear();
  unordered_.clear();
}

mirror::UpsertOrder& RetryOrder::lock(const OrderedPartition& partition) {
  const std::string name = partition.name();
  if (const auto found = locked_.find(name); found != locked_.end()) return found->second.order;
  const mirror::UpsertOrder order(store_->lock_note(partition));
  return locked_.emplace(name, Note{.partition = partition, .order = order, .stored = order.encode()}).first->second.order;
}

RetryOrder::Decision RetryOrder::admit(const Record& record, Change change) {
  // A note in memory would miss rollbacks and the writes of other workers.
  if (record.is_redriven() && store_ == nullptr) return Decision::kUnorderedRetry;
  const mirror::UpsertOrder::Event position = positions_.event_of(*batch_, record);
  change.log = position.log;
  change.offset = position.offset;
  change.is_retried = position.is_retried;
  if (change.is_retried) return lock(ordered_partition(*record.abi().origin)).admit_change(change);
  if (is_last_attempt_) last_attempt_.push_back(change);
  return has_note_ ? lock(partition_).admit_change(change) : Decision::kWrite;
}

bool RetryOrder::admit_event(const Record& record, const mirror::RowChange& change) {
  if (!concerns(record)) return true;
  // An event has no replacement, because a later update may lack its TOAST values.
  const Decision decision = admit(record, order_keys_of_event(change));
  if (decision != Decision::kRefuse) return decision == Decision::kWrite;
  throw RecordError(record_error_, "the retried change event would undo a later change",
                    {.hint = "Request a snapshot of the table, and purge the dead letters."});
}

bool RetryOrder::admit_row(const Record& record, const mirror::RowChange& change, std::span<const std::string> key) {
  if (!concerns(record)) return true;
  JsonDocument document;
  std::vector<mirror::Field> fields = change.match.empty() ? find_key_fields(record, change, key, document) : change.match;
  if (fields.empty()) return true;
  const Decision decision = admit(record, order_keys_of_row(change, row_key_text(change, std::move(fields))));
  if (decision == Decision::kWrite) return true;
  const std::string table = fmt::format("{}{}{}", change.schema, change.schema.empty() ? "" : ".", change.table);
  if (decision == Decision::kRefuse) {
    throw RecordError(record_error_,
                      fmt::format("the retried record would undo a later change of its row in table {}, which had other fields", table),
                      {.hint = "Have the source send the current row again, and purge the dead letters."});
  }
  if (decision == Decision::kSkip) {
    upserts::log_skipped_retry(context_, record, table);
    return false;
  }
  if (change.operation != ChangeOperation::kInsert) unordered_.insert(table);
  return true;
}

void RetryOrder::save_notes() {
  for (const auto& [name, note] : std::exchange(locked_, {})) {
    if (const std::string text = note.order.encode(); text != note.stored) store_->update_note(note.partition, text);
  }
}

void RetryOrder::before_commit() {
  save_notes();
  for (const std::string& table : unordered_) upserts::report_unordered_retry(context_, kRetryOrderCode, table);
}

void RetryOrder::store_rejection(OrderStore& store) {
  store_ = &store;
  locked_.clear();
  for (const Change& change : last_attempt_) lock(partition_).reject_change(change);
  save_notes();
}

}  // namespace sluice::sql
