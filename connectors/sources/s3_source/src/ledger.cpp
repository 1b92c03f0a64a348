// SPDX-License-Identifier: Apache-2.0
#include "ledger.hpp"

#include <tuple>

namespace sluice::s3 {
namespace {

constexpr std::size_t kPendingMax = 1000;
constexpr std::int64_t kHourUs = 3'600'000'000;

}  // namespace

void Ledger::begin_listing() {
  if (!is_rebuilt()) entries_.clear();
  for (auto& [id, entry] : entries_) entry.listed = false;
}

bool Ledger::is_behind_cursor(const ObjectInfo& object) const {
  return std::tie(object.modified_us, object.key) <= std::tie(summary_.cursor_us, summary_.cursor_key);
}

bool Ledger::note_listed(ObjectId id, const ObjectInfo& object) {
  if (!is_rebuilt()) {
    if (is_behind_cursor(object)) entries_[id] = {object.modified_us};
    return false;
  }
  const auto entry = entries_.find(id);
  if (entry == entries_.end()) return true;
  entry->second.listed = true;
  return summary_.pending.contains(id);
}

std::vector<Ledger::Doubt> Ledger::rebuild() {
  std::vector<Doubt> doubts;
  for (LedgerSummary::Period* period : {&summary_.older, &summary_.recent}) {
    std::int64_t count = 0;
    for (const auto& [id, entry] : entries_) {
      if (&summary_.period_of(entry.modified_us) != period) continue;
      period->ids.toggle(id);
      ++count;
    }
    // Each differing ID is either a late object, which must be read, or a deleted one.
    if (const auto difference = period->ids.members()) {
      for (const ObjectId id : *difference) has_missed_object_ |= entries_.erase(id) == 0;
    } else if (count == 0) {
      has_missed_object_ = true;
    } else {
      const bool older = period == &summary_.older;
      doubts.push_back({older ? 0 : summary_.split_us, older ? summary_.split_us : summary_.cursor_us, count - period->count});
    }
  }
  rebuilt_ = rebuild_uncommitted_ = true;
  summarize();
  return doubts;
}

bool Ledger::forget_unlisted() {
  const bool any = std::erase_if(entries_, [](const auto& entry) { return !entry.second.listed; }) > 0;
  has_missed_object_ |= any;
  if (any || stale_) summarize();
  return any;
}

bool Ledger::advance_periods() {
  if (recent_since(summary_.cursor_us) - summary_.split_us <= kHourUs) return false;
  summarize();
  return true;
}

void Ledger::summarize() {
  stale_ = false;
  const LedgerSummary empty;
  summary_.older = empty.older;
  summary_.recent = empty.recent;
  summary_.split_us = recent_since(summary_.cursor_us);
  for (const auto& [id, entry] : entries_) summary_.period_of(entry.modified_us).add(id);
}

void Ledger::add(ObjectId id, const ObjectInfo& object) {
  rebuilt_ = true;
  if (!entries_.try_emplace(id, Entry{object.modified_us}).second) return;
  uncommitted_.push_back(id);
  summary_.period_of(object.modified_us).add(id);
  if (is_behind_cursor(object)) return;
  summary_.cursor_us = object.modified_us;
  summary_.cursor_key = object.key;
}

void Ledger::add_read(ObjectId id, const ObjectInfo& object) {
  add(id, object);
  summary_.pending.erase(id);
}

void Ledger::add_pending(ObjectId id, const ObjectInfo& object) {
  if (summary_.pending.size() >= kPendingMax) return;
  add(id, object);
  summary_.pending.insert(id);
}

void Ledger::commit() {
  uncommitted_.clear();
  rebuild_uncommitted_ = false;
}

void Ledger::roll_back() {
  for (const ObjectId id : uncommitted_) entries_.erase(id);
  if (rebuild_uncommitted_) rebuilt_ = false;
  stale_ = true;
  commit();
}

}  // namespace sluice::s3
