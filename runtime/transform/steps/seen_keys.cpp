// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/steps/seen_keys.hpp"

#include <utility>

namespace sluice::transform {

std::optional<SeenKeys::Sighting> SeenKeys::find(U128 key) const {
  const auto found = latest_.find(key);
  if (found == latest_.end()) return std::nullopt;
  return entries_[found->second - first_number_].sighting;
}

void SeenKeys::add(U128 key, Sighting sighting) {
  const std::uint64_t previous = std::exchange(latest_[key], first_number_ + entries_.size());
  entries_.push_back({key, sighting, previous});
  if (entries_.size() <= keys_max_) return;
  if (const auto oldest = latest_.find(entries_.front().key); oldest->second == first_number_) latest_.erase(oldest);
  entries_.pop_front();
  ++first_number_;
}

bool SeenKeys::forget_from(std::uint64_t position) {
  const std::size_t size = entries_.size();
  for (; !entries_.empty() && entries_.back().sighting.position >= position; entries_.pop_back()) {
    const Entry& entry = entries_.back();
    if (entry.previous >= first_number_) {
      latest_[entry.key] = entry.previous;
    } else {
      latest_.erase(entry.key);
    }
  }
  return entries_.size() < size;
}

}  // namespace sluice::transform
