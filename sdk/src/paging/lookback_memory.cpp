// SPDX-License-Identifier: Apache-2.0
#include "lookback_memory.hpp"

#include <algorithm>
#include <chrono>

#include "position.hpp"
#include "token_trail.hpp"

namespace sluice::detail {
namespace {

constexpr const char* kLookbackCode = "paging.lookback";
constexpr std::size_t kRememberedItemsMax = 100'000;
// The pause between deep sweeps grows with their size, up to half the look-back at this many items.
constexpr std::size_t kItemsOfLongestPause = 25'000;

// The units per second of a timestamp that lies between 2001 and 2096 in seconds, milliseconds, microseconds or nanoseconds.
std::optional<std::int64_t> units_per_second(const Cursor& cursor) {
  if (cursor.kind() != Cursor::Kind::kTimestamp) return std::nullopt;
  for (const std::int64_t units : {1, 1'000, 1'000'000, 1'000'000'000}) {
    if (const std::int64_t seconds = cursor.value() / units; seconds >= 1'000'000'000 && seconds < 4'000'000'000) return units;
  }
  return std::nullopt;
}

}  // namespace

void LookbackMemory::update(const LookbackWindow& stored, const std::optional<Cursor>& top) {
  if (entries_.empty()) restore(stored, top);
  if (has_caught_up_ && !backlog_end_ && top) {
    backlog_end_ = top->value();
    // The backlog was passed just now, but its times may show that most of it is too old to have late items.
    if (const auto units = units_per_second(*top); units && stored.floor) {
      const std::int64_t seconds = std::min(std::chrono::ceil<std::chrono::seconds>(lookback_).count(), top->value() / *units);
      start_at(std::min(top->value() - seconds * *units, *stored.floor));
    }
  }
  if (warns_until_ns_ && context_.monotonic_ns() >= *warns_until_ns_) {
    warns_until_ns_.reset();
    context_.clear_condition(kLookbackCode);
  }
}

void LookbackMemory::restore(const LookbackWindow& stored, const std::optional<Cursor>& top) {
  floor_ = stored.floor;
  entries_.insert(stored.entries.begin(), stored.entries.end());
  // A full window has fewer than kStoredWindowMax entries if its floor has cut through ties.
  const bool is_full = entries_.size() >= kStoredWindowMax / 2 && stored.entries.front().first != stored.entries.back().first;
  const auto units = top ? units_per_second(*top) : std::nullopt;
  if (!is_full || !floor_ || !units) return;
  const std::int64_t age_seconds = context_.wall_us() / 1'000'000 - *floor_ / *units;
  if (age_seconds < 0 || age_seconds >= std::chrono::floor<std::chrono::seconds>(lookback_).count()) return;
  warn("after the restart, the look-back covers only the newest 1000 items, so a late item below them is missed",
       "the warning ends after cursor_lookback; `sluice state reset` reads everything again");
}

bool LookbackMemory::add(const Item& item) {
  if (!item.cursor || item.cursor->kind() == Cursor::Kind::kOpaque || (floor_ && item.cursor->value() <= *floor_)) return false;
  if (!entries_.emplace(item.cursor->value(), listed_identity(item)).second) return false;
  if (entries_.size() <= kRememberedItemsMax) return true;
  const std::int64_t lowest = entries_.begin()->first;
  floor_ = lowest;
  entries_.erase(entries_.begin(), entries_.upper_bound({lowest, UINT64_MAX}));
  if (backlog_end_ && lowest > *backlog_end_) {
    warn("items arrive so fast that the look-back covers only the newest 100000, so a late item below them is missed",
         "shorten cursor_lookback, or divide the items among several sources");
  }
  return true;
}

std::optional<LookbackMemory::Range> LookbackMemory::start_sweep(const LookbackWindow& stored, const Cursor& top) {
  if (entries_.empty() || top == settled_) return std::nullopt;
  const std::uint64_t now_ns = context_.monotonic_ns();
  if (tops_.empty() || tops_.back().second != top) tops_.emplace_back(time_after_ns(now_ns, lookback_), top);
  Range range{.floor = floor_, .settles = settled_, .is_deep = floor_ < stored.floor};
  if (range.is_deep && (!has_caught_up_ || now_ns < deep_due_ns_)) {
    return stored.entries.empty() ? std::nullopt : std::optional(Range{.floor = stored.floor, .settles = settled_});
  }
  if (range.is_deep) postpone_deep_sweep();  // also if it fails, so that its retries do not starve the listing
  for (; !tops_.empty() && tops_.front().first <= now_ns; tops_.pop_front()) range.settles = tops_.front().second;
  return range;
}

void LookbackMemory::finish_sweep(const Range& range) {
  settled_ = range.settles;
  if (settled_) start_at(settled_->value());
  if (range.is_deep) postpone_deep_sweep();
}

void LookbackMemory::start_at(std::int64_t value) {
  const auto first = entries_.lower_bound({value, 0});
  if (first == entries_.begin()) return;
  floor_ = std::prev(first)->first;
  entries_.erase(entries_.begin(), first);
}

void LookbackMemory::postpone_deep_sweep() {
  const double share = static_cast<double>(std::min(entries_.size(), kItemsOfLongestPause)) / (2 * kItemsOfLongestPause);
  deep_due_ns_ = time_after_ns(context_.monotonic_ns(), std::chrono::duration_cast<Duration>(lookback_ * share));
}

void LookbackMemory::warn(const char* text, const char* hint) {
  if (!warns_until_ns_) context_.set_condition({.code = kLookbackCode, .text = text, .hint = hint});
  warns_until_ns_ = time_after_ns(context_.monotonic_ns(), lookback_);
}

}  // namespace sluice::detail
