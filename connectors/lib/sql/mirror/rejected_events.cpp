// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/mirror/rejected_events.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/mirror/table_target.hpp>

namespace sluice::sql {
namespace {

constexpr std::size_t kRejectedOffsetsMax = 1000;

// A change in terms of UpsertOrder's keys. A key stands for one row, or for one kind of change of a table.
// Targets store the keys' hashes, so their text must not change.
struct OrderKeys {
  std::vector<std::string> writes = {};
  std::vector<std::string> conflicts = {};  // a later write of one of these makes the change outdated
  std::string uncertain = {};               // the conflict that may concern another row
};

OrderKeys order_keys_of(const mirror::RowChange& change) {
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

// These two take a batch or the origin of a dead letter.
std::string ordered_partition(const auto& abi) {
  return fmt::format("{}/{}/{}", view(abi.stream), view(abi.topic), abi.partition);
}

std::string ordered_log(const auto& abi) {
  return fmt::format("{} {} {}", abi.cluster_id_high, abi.cluster_id_low, abi.incarnation);
}

}  // namespace

std::string RejectedEvents::Note::encode() const {
  return fmt::format(R"({{"log":{},"offsets":[{}],"rows":"{}"}})", cdc::json_quote(log), fmt::join(offsets, ","), order.encode());
}

void RejectedEvents::assign() {
  notes_ = SqlNotes(tracking_, "/order/" + tracking_.job);
  for (const auto& [partition, text] : notes_.list("")) noted_.insert(partition);
}

void RejectedEvents::begin(const Batch& batch, bool is_last_attempt) {
  partition_ = ordered_partition(batch.abi());
  log_ = ordered_log(batch.abi());
  is_last_attempt_ = is_last_attempt;
  locked_.clear();
  last_attempt_.clear();
}

RejectedEvents::Note& RejectedEvents::lock(const std::string& partition) {
  if (const auto found = locked_.find(partition); found != locked_.end()) return found->second;
  const std::string text = notes_.lock(partition, "{}");
  JsonDocument document;
  const JsonValue json = mirror::parse_stored(document, partition, text);
  Note& note = locked_[partition] = {.log = std::string(json["log"].text()), .order = mirror::UpsertOrder(json["rows"].text())};
  for (const JsonValue offset : json["offsets"]) note.offsets.insert(static_cast<std::uint64_t>(offset.as_int64().value_or(0)));
  note.stored = note.encode();
  return note;
}

bool RejectedEvents::admit(const Record& record, const mirror::RowChange& change) {
  // A note in memory would miss rollbacks and the writes of other workers.
  if (tracking_.sql == nullptr) return !record.is_redriven();
  if (record.is_redriven()) return admit_retried(*record.abi().origin, change);
  const bool has_note = noted_.contains(partition_);
  if (!has_note && !is_last_attempt_) return true;
  const OrderKeys keys = order_keys_of(change);
  if (is_last_attempt_) {
    for (const std::string& key : keys.conflicts) last_attempt_[key] = record.offset();
  }
  if (!has_note) return true;
  Note& note = lock(partition_);
  if (note.offsets.empty()) return true;
  // All writes after the last rejection count as one, so that a busy row does not rewrite the note in every transaction.
  const std::uint64_t offset = std::min(record.offset(), *note.offsets.rbegin() + 1);
  for (const std::string& key : keys.writes) static_cast<void>(note.order.admit({.key = key, .log = log_, .offset = offset}));
  return true;
}

bool RejectedEvents::admit_retried(const sluice_origin& origin, const mirror::RowChange& change) {
  using Decision = mirror::UpsertOrder::Decision;
  Note& note = lock(ordered_partition(origin));
  const std::string log = ordered_log(origin);
  const OrderKeys keys = order_keys_of(change);
  mirror::UpsertOrder probe = note.order;  // admit counts its key as written
  bool is_ordered = note.log == log && note.offsets.contains(origin.offset);
  for (const std::string& key : keys.conflicts) {
    const Decision decision = probe.admit({.key = key, .log = log, .offset = origin.offset, .is_retried = true});
    // Skipping the event could hide a loss, because a later update may lack its TOAST values.
    if (decision == Decision::kSkip && key != keys.uncertain) {
      throw RecordError(std::string(tracking_.dialect.record_error), "the retried change event would undo a later change",
                        {.hint = "Request a snapshot of the table, and purge the dead letters."});
    }
    is_ordered = is_ordered && decision == Decision::kWrite;
  }
  for (const std::string& key : keys.writes) static_cast<void>(note.order.admit({.key = key, .log = log, .offset = origin.offset}));
  return is_ordered;
}

void RejectedEvents::before_commit() {
  for (const auto& [partition, note] : std::exchange(locked_, {})) {
    if (const std::string text = note.encode(); text != note.stored) notes_.update(partition, text);
  }
}

void RejectedEvents::after_rollback() {
  locked_.clear();
  if (last_attempt_.empty()) return;
  noted_.insert(partition_);
  tracking_.sql->query("BEGIN");
  Note& note = lock(partition_);
  if (note.log != log_) note = {.log = log_};
  for (const auto& [key, offset] : last_attempt_) {
    note.order.reject({.key = key, .log = log_, .offset = offset});
    note.offsets.insert(offset);
  }
  if (note.offsets.size() > kRejectedOffsetsMax) note.offsets.erase(note.offsets.begin());
  before_commit();
  tracking_.sql->query("COMMIT");
}

void RejectedEvents::forget(const Batch& batch) {
  begin(batch, /*is_last_attempt=*/false);
  if (!noted_.contains(partition_)) return;
  notes_.set(partition_, std::nullopt);
  tracking_.sql->query("COMMIT");
  noted_.erase(partition_);
  tracking_.sql->query("BEGIN");
}

}  // namespace sluice::sql
