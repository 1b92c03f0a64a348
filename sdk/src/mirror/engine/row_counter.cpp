// SPDX-License-Identifier: Apache-2.0
#include "row_counter.hpp"

#include <algorithm>

#include <sluice/change/fingerprint.hpp>
#include <sluice/change/working_table.hpp>

namespace sluice::mirror {
namespace {

// A count makes each commit store the table's state, so only a working table is counted for longer.
constexpr std::int64_t kCountedCommitsMax = 1000;
constexpr std::size_t kCountedKeysMax = 1'000'000;  // about 40 MB

// `values` override those of `key`.
std::uint64_t hash_of_key(const std::vector<Field>& key, const std::vector<Field>& values = {}) {
  cdc::Fingerprint hash;
  std::string text;
  for (const Field& field : key) {
    const auto value = std::ranges::find(values, field.name, &Field::name);
    text.clear();
    (value == values.end() ? field : *value).value.append_json(text);
    hash.add(text);
  }
  return hash.value();
}

void follow_keys(const RowChange& change, std::unordered_set<std::uint64_t>& hashes) {
  const bool removes = change.operation == ChangeOperation::kDelete || change.changes_key;
  const bool existed = removes && hashes.erase(hash_of_key(change.match)) > 0;
  if (change.operation == ChangeOperation::kDelete || (change.operation == ChangeOperation::kUpdate && !existed)) return;
  hashes.insert(change.changes_key ? hash_of_key(change.match, change.values) : hash_of_key(change.match));
}

// The fewest rows that the change can add.
std::int64_t surely_added(const RowChange& change, cdc::Phase phase) {
  if (change.operation == ChangeOperation::kDelete) return -1;
  if (change.changes_key) return change.row_may_be_missing ? -1 : 0;
  if (change.is_snapshot_row) return phase == cdc::Phase::kSnapshot || phase == cdc::Phase::kReload ? 1 : 0;
  return change.expect_new && (!change.row_may_be_missing || change.match.empty()) ? 1 : 0;
}

}  // namespace

void RowCounter::begin(TrackedTable& table, const cdc::TableInfo& info) {
  table.counted_commits = 0;
  (table.reloading ? table.staged_rows_max : table.rows_max) = 0;
  forget_keys(table);
  if (info.phase == cdc::Phase::kStreaming || context_.is_one_off() || !cdc::is_working_name(info.name)) return;
  if (std::ranges::any_of(table.columns, &TrackedColumn::key))
    keys_[table.target] = {.topic = table.topic, .id = table.id, .version = table.version};
}

void RowCounter::end(TrackedTable& table) {
  if (const Hashes* const hashes = keys_of(table); hashes != nullptr && table.rows_max >= 0) table.rows_max = std::ssize(*hashes);
}

bool RowCounter::count(TrackedTable& table, const cdc::TableInfo& info, const RowChange& change, bool staging, std::int64_t rows) {
  std::int64_t& count = staging ? table.staged_rows_max : table.rows_max;
  if (count < 0) return false;
  const std::int64_t before = count;
  const bool truncates = change.operation == ChangeOperation::kTruncate;
  count = truncates ? 0 : std::max<std::int64_t>(count + (rows * surely_added(change, info.phase)), 0);
  if (Hashes* const hashes = staging == table.reloading ? keys_of(table) : nullptr) {
    key_count_ -= hashes->size();
    truncates ? hashes->clear() : follow_keys(change, *hashes);
    key_count_ += hashes->size();
    if (info.phase == cdc::Phase::kStreaming) count = std::ssize(*hashes);
    if (key_count_ > kCountedKeysMax) forget_keys(table);
  }
  return count != before;
}

void RowCounter::count_commit(TrackedTable& table, const cdc::TableInfo& info) {
  if (++table.counted_commits <= kCountedCommitsMax) return;
  forget_keys(table);
  if (!cdc::is_working_name(info.name)) table.rows_max = -1;
}

void RowCounter::forget_keys(const TrackedTable& table) {
  if (const auto keys = keys_.extract(table.target)) key_count_ -= keys.mapped().hashes.size();
}

void RowCounter::forget_topics(const std::set<std::string>& topics) {
  std::erase_if(keys_, [&](const auto& entry) { return topics.contains(entry.second.topic); });
  key_count_ = 0;
  for (const auto& [target, keys] : keys_) key_count_ += keys.hashes.size();
}

RowCounter::Hashes* RowCounter::keys_of(const TrackedTable& table) {
  const auto found = keys_.find(table.target);
  return found != keys_.end() && found->second.id == table.id && found->second.version == table.version ? &found->second.hashes : nullptr;
}

}  // namespace sluice::mirror
