// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/readers/reader.hpp"
#include "set_sketch.hpp"

namespace sluice::s3 {

// Identifies one version of an object: a hash of its bucket, key and ETag. With `modified` discovery it includes the time.
using ObjectId = std::uint64_t;

// Late objects are almost always within 12 hours of the newest, and lifecycle rules delete none that is younger than a day.
[[nodiscard]] constexpr std::int64_t recent_since(std::int64_t newest_us) {
  return std::max<std::int64_t>(0, newest_us - 43'200'000'000);
}

// The stored part of a Ledger.
struct LedgerSummary {
  struct Period {
    SetSketch ids;
    std::int64_t count = 0;

    void add(ObjectId id) {
      ids.toggle(id);
      ++count;
    }
  };

  std::int64_t cursor_us = 0;  // the time and key of the newest object; without a key, the ledger is empty
  std::string cursor_key{};
  std::int64_t split_us = 0;  // where `recent` begins
  Period older{SetSketch(12)};
  Period recent{SetSketch(32)};
  std::set<ObjectId> pending{};  // in the sketches, but not read yet

  [[nodiscard]] Period& period_of(std::int64_t modified_us) { return modified_us < split_us ? older : recent; }
};

// Ascending discovery: how many objects up to the cursor were read.
struct KeyCounts {
  bool known = false;  // false for the state of an earlier release
  std::int64_t since_us = 0;
  std::int64_t newest_us = 0;
  std::int64_t total = 0;
  std::int64_t recent = 0;        // modified at since_us or later
  std::int64_t total_digest = 0;  // of the keys, in any order
  std::int64_t recent_digest = 0;

  void add(std::string_view key, std::int64_t modified_us);
};

// An unacknowledged condition in a state of version 0.2.
struct OldGaps {
  std::int64_t count = 0;
  std::int64_t found_us = 0;  // of the last one
  std::string text{};
};

// Stored as a line of JSON, followed by `done` and the ledger's pending IDs as little-endian 64-bit integers, and the ledger's sketches.
struct SourceState {
  std::string location{};                           // the bucket and prefix that `after` and `ledger` refer to
  std::string after{};                              // ascending discovery: the last key read to its end
  std::set<ObjectId> done{};                        // rescan discovery: objects read to their end
  std::map<ObjectId, readers::Position> partial{};  // in uncompressed bytes
  std::string partial_key{};                        // of the object that was last added to `partial`
  std::set<std::string> skipped{};                  // ascending discovery: unreadable keys up to `after`
  KeyCounts counts{};
  LedgerSummary ledger{};
  std::int64_t skip_until_us = 0;            // start_from = "latest": until the first scan ends, older objects count as read
  std::vector<std::uint64_t> csv_columns{};  // see readers::CsvColumns
  std::string csv_plan{};
  OldGaps old_gaps{};  // these two are decoded, but not encoded
  OldGaps old_unverified{};

  [[nodiscard]] std::string encode() const;
  // Throws FatalError.
  [[nodiscard]] static SourceState decode(std::string_view bytes);
};

}  // namespace sluice::s3
