// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/split_roster.hpp"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

namespace sluice::pipeline {

SplitNames SplitRoster::deal(std::uint32_t instance, const SplitNames& listed, Instant now) {
  const std::lock_guard lock(mutex_);
  std::erase_if(shares_[instance], [&](const std::string& name) {
    if (listed.contains(name)) return false;
    ended_.insert_or_assign(name, now);
    return true;
  });
  for (const std::string& name : listed) {
    if (reader_of(name)) continue;
    std::ranges::min_element(shares_, {}, &SplitNames::size)->insert(name);
    ended_.erase(name);
  }
  return shares_[instance];
}

std::optional<std::uint32_t> SplitRoster::reader_of(const std::string& split) const {
  const auto share = std::ranges::find_if(shares_, [&](const SplitNames& names) { return names.contains(split); });
  return share == shares_.end() ? std::nullopt : std::optional(static_cast<std::uint32_t>(share - shares_.begin()));
}

void SplitRoster::begin(const SourceStates& states) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(begun_, true)) return;
  for (const auto& [split, state] : states.newest) {
    SplitStatus& row = rows_.try_emplace(split, SplitStatus{.name = split}).first->second;
    if (state.sequence >= row.state_sequence) row.show(state);
  }
  if (states.forgotten != partition::ForgottenSplits{}) keep_counts(states.forgotten);
}

bool SplitRoster::begun() const {
  const std::lock_guard lock(mutex_);
  return begun_;
}

void SplitRoster::show(const std::string& split, const client::SourceState& state) {
  const std::lock_guard lock(mutex_);
  SplitStatus& row = rows_.try_emplace(split, SplitStatus{.name = split}).first->second;
  if (state.sequence == 0 && row.in > 0 && !split.empty()) keep_counts({row.in, row.accounting});
  row.show(state);
}

void SplitRoster::show_readers(std::uint32_t instance, const SplitNames& open) {
  const std::lock_guard lock(mutex_);
  for (auto& [name, row] : rows_) {
    if (open.contains(name)) {
      row.worker = instance;
    } else if (row.worker == instance) {
      row.worker.reset();
    }
  }
}

std::optional<SourceStatus> SplitRoster::status() const {
  const std::lock_guard lock(mutex_);
  if (!begun_) return std::nullopt;
  SourceStatus source;
  source.splits.reserve(rows_.size());
  for (const auto& [name, row] : rows_) {
    source.in += row.in;
    source.accounting += row.accounting;
    source.state_sequence += row.state_sequence;
    source.splits.push_back(row);
  }
  return source;
}

std::vector<KnownSplit> SplitRoster::ended(const std::vector<KnownSplit>& known, Instant by) const {
  const std::lock_guard lock(mutex_);
  const auto ended_at = [&](const KnownSplit& split) {
    const auto at = ended_.find(split.name);
    return at == ended_.end() ? made_at_ : at->second;
  };
  std::vector<KnownSplit> ended;
  std::ranges::copy_if(known, std::back_inserter(ended),
                       [&](const KnownSplit& split) { return !reader_of(split.name) && ended_at(split) <= by; });
  std::ranges::sort(ended, {}, [&](const KnownSplit& split) { return std::pair(ended_at(split), std::string_view(split.name)); });
  return ended;
}

void SplitRoster::forget(const std::string& split) {
  const std::lock_guard lock(mutex_);
  if (reader_of(split)) return;
  ended_.erase(split);
  if (const auto row = rows_.extract(split)) keep_counts({row.mapped().in, row.mapped().accounting});
}

void SplitRoster::keep_counts(const partition::ForgottenSplits& counts) {
  SplitStatus& rest = rows_.try_emplace("").first->second;
  rest.in += counts.in;
  rest.accounting += counts.accounting;
}

}  // namespace sluice::pipeline
