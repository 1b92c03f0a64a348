// SPDX-License-Identifier: Apache-2.0
#include "core/log/read/read_ahead.hpp"

#include <algorithm>
#include <utility>

#include "core/base/mutation.hpp"

namespace sluice::log {

bool AheadPiece::holds(Offset offset) const {
  if (is_used_up()) return false;
  const entry::EntryHeader& header = entries[taken_].header();
  return (header.base_offset <= offset && offset < header.next_offset) || SLUICE_MUTATED(kAheadLeavesOut);
}

std::vector<entry::SharedEntry> AheadPiece::take(Op up_to, std::uint64_t bytes_max, bool forwards_kafka_batches) {
  const std::size_t begin = taken_;
  std::uint64_t bytes = 0;
  for (; taken_ < entries.size(); ++taken_) {
    const entry::EntryHeader& header = entries[taken_].header();
    const std::size_t weight = header.read_bytes(forwards_kafka_batches);
    if (header.op > up_to || (taken_ != begin && bytes + weight > bytes_max)) break;
    bytes += weight;
  }
  if (begin == 0 && is_used_up()) {
    taken_ = 0;
    return std::exchange(entries, {});
  }
  const auto at = entries.begin();
  return {at + static_cast<std::ptrdiff_t>(begin), at + static_cast<std::ptrdiff_t>(taken_)};
}

void ReadAhead::Reader::drop_pieces() {
  pieces.clear();
  reached.reset();
}

ReadAhead::Reader* ReadAhead::find(Offset from, Clock::Monotonic now) {
  const auto found = std::ranges::find_if(readers_, [&](const Reader& reader) { return reader.next == from && !reader.is_idle(now); });
  return found != readers_.end() ? &*found : nullptr;
}

void ReadAhead::answered(Offset next, Clock::Monotonic now) {
  const auto goes_on = [now](const Reader& reader) { return !reader.pieces.empty() && !reader.is_idle(now); };
  auto place = std::ranges::find(readers_, std::optional(next), &Reader::next);
  // Else that of whoever was not seen for the longest time.
  if (place == readers_.end())
    place = std::ranges::min_element(readers_, {}, [&](const Reader& reader) { return std::pair(goes_on(reader), reader.idle_since); });
  if (goes_on(*place)) return;
  *place = {};
  place->next = next;
  place->idle_since = now;
}

bool ReadAhead::give_up_idle(Clock::Monotonic now) {
  bool left = false;
  for (Reader& reader : readers_) {
    if (reader.is_idle(now)) reader.drop_pieces();
    left = left || !reader.pieces.empty();
  }
  return left;
}

}  // namespace sluice::log
