// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <sluice/json_writer.hpp>

#include "connectors/lib/taps/protocol.hpp"

namespace sluice::taps {

// Finds out whether rows have vanished between two reads of a whole stream, with a few hundred bytes of state per stream. It counts and
// sums the hashes of the keys in buckets. New rows can hide a vanished one in its bucket, so keys above the previous highest key are left
// out of the comparison.
class KeyCensus {
 public:
  void restore(JsonValue stored);
  void write_state(JsonWriter& json) const;

  void begin_run() { counting_.clear(); }
  void add(const Feed& feed, const std::optional<std::string>& key);
  // Ends the read of a stream. Returns whether a row of the previous read was certainly missing.
  [[nodiscard]] bool finish(const Feed& feed);
  // Whether the current read of the stream has a row.
  [[nodiscard]] bool has_rows(const Feed& feed) const { return counting_.contains(feed.id); }

 private:
  struct Bucket {
    std::uint32_t count = 0;
    std::uint32_t sum = 0;
  };
  using Buckets = std::array<Bucket, 16>;
  struct Tally {
    std::string key_names;
    std::string highest;  // the rank of the highest key
    Buckets buckets{};
  };
  struct Count {
    Tally all;
    Buckets old{};  // of the keys that the previous read could have had
    // Not in the buckets yet, so that a row that pagination repeats counts once. The lowest bit marks the keys for `old`.
    std::vector<std::uint64_t> hashes;

    void fold();
  };

  std::map<std::string, Tally> previous_;
  std::map<std::string, Count> counting_;
};

}  // namespace sluice::taps
