// SPDX-License-Identifier: Apache-2.0
#include "snapshot/recent_changes.hpp"

#include <algorithm>

namespace sluice::postgres {
namespace {

std::size_t entry_bytes(const RecentChanges::Entry& entry) {
  return sizeof(entry) + entry.before.bytes() + entry.after.bytes();
}

void overwrite_changed(Tuple& row, const Tuple& newer) {
  for (std::size_t i = 0; i < row.size(); ++i) {
    if (newer.at(i).kind != Cell::Kind::kUnchanged) row[i] = newer[i];
  }
}

}  // namespace

bool has_unchanged_value(const Tuple& row) {
  return std::ranges::count(row, Cell::Kind::kUnchanged, &Cell::kind) > 0;
}

pgoutput::Change RecentChanges::Entry::change() const {
  pgoutput::Change out{.kind = kind, .lsn = stamp.lsn, .old = old};
  before.read(0, out.before);
  after.read(0, out.after);
  return out;
}

void RecentChanges::add(const pgoutput::Change* change, const Stamp& stamp) {
  Entry& entry = entries_.emplace_back(Entry{.stamp = stamp, .is_truncate = change == nullptr});
  if (change != nullptr) {
    entry.kind = change->kind;
    entry.old = change->old;
    entry.before.add(change->before);
    entry.after.add(change->after);
  }
  bytes_ += entry_bytes(entry);
}

void RecentChanges::forget_visible(const Visibility& visibility) {
  std::erase_if(entries_,
                [&](const Entry& entry) { return visibility.sees({.xid = entry.stamp.xid, .commit_lsn = entry.stamp.position.lsn}); });
  bytes_ = 0;
  for (const Entry& entry : entries_) bytes_ += entry_bytes(entry);
}

RecentChanges::Overlay RecentChanges::overlay(const std::vector<std::size_t>& key) const {
  using Kind = pgoutput::Change::Kind;
  Overlay out;
  out.key_ = key;
  for (const Entry& entry : entries_) {
    if (entry.is_truncate) {
      out.rows_.clear();
      out.truncated_ = true;
      continue;
    }
    const pgoutput::Change change = entry.change();
    const bool has_old_key = change.old != pgoutput::Change::Old::kNone;
    const bool moves = change.kind == Kind::kUpdate && has_old_key && key_of(change.before, key) != key_of(change.after, key);
    if (change.kind == Kind::kDelete || moves) out.rows_[key_of(change.before, key)] = {.values = {}, .deleted = true};
    if (change.kind == Kind::kDelete) continue;
    Overlay::Row& row = out.rows_[key_of(change.after, key)];
    if (change.kind == Kind::kInsert || moves || row.values.empty()) {
      row = {.values = change.after, .is_new = change.kind == Kind::kInsert || moves};
    } else {
      overwrite_changed(row.values, change.after);
    }
  }
  return out;
}

RecentChanges::Overlay::Result RecentChanges::Overlay::update(Tuple& row) const {
  const auto found = rows_.empty() ? rows_.end() : rows_.find(key_of(row, key_));
  if (found == rows_.end()) return truncated_ ? Result::kDeleted : Result::kCurrent;
  if (found->second.deleted) return Result::kDeleted;
  if (found->second.is_new && has_unchanged_value(found->second.values)) return Result::kUnknown;
  overwrite_changed(row, found->second.values);
  return Result::kCurrent;
}

RecentChanges::Overlay::Result RecentChanges::Overlay::find(const Key& key) const {
  const auto found = rows_.find(key);
  if (found == rows_.end() || found->second.deleted) return Result::kDeleted;
  return has_unchanged_value(found->second.values) ? Result::kUnknown : Result::kCurrent;
}

}  // namespace sluice::postgres
