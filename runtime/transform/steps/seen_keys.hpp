// SPDX-License-Identifier: Apache-2.0
// The memory of a deduplicate step: the newest keys, in the order of their records, so that the latest ones can be taken back.
//
// A record that returns after its key's tombstone passes the step, as does a retried dead letter. A sink that deduplicates cannot skip
// failed records, because skipping the first copy would lose both. Records of mongodb_source count as change events only with Debezium's
// envelope.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <unordered_map>

#include "core/base/u128.hpp"

namespace sluice::transform {

class SeenKeys {
 public:
  struct Sighting {
    std::uint64_t position = 0;  // of the record in its chain
    std::int64_t time_us = 0;
  };

  explicit SeenKeys(std::size_t keys_max) : keys_max_(keys_max) {}

  // The latest sighting of the key.
  [[nodiscard]] std::optional<Sighting> find(U128 key) const;
  // Positions must not decrease. Drops the oldest sighting if the memory is full.
  void add(U128 key, Sighting sighting);
  // Takes back the sightings at and after `position`. Returns whether there were any.
  bool forget_from(std::uint64_t position);

 private:
  struct Entry {
    U128 key;
    Sighting sighting;
    std::uint64_t previous = 0;  // the number of the key's entry before this one, or 0
  };
  struct KeyHash {
    std::size_t operator()(U128 key) const noexcept { return key.low; }
  };

  std::size_t keys_max_;
  std::deque<Entry> entries_;
  std::uint64_t first_number_ = 1;                           // of entries_.front()
  std::unordered_map<U128, std::uint64_t, KeyHash> latest_;  // the number of each key's last entry
};

}  // namespace sluice::transform
