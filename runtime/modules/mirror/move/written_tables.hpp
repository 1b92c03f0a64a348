// SPDX-License-Identifier: Apache-2.0
// Finds the tables that --finish compares again. The target's write counters include the sink's own writes.
//
// In a PostgreSQL target, --finish compares up to 64 MiB of tables, beginning with those written since the first comparison. A MySQL target
// is not compared again, except for the tables that joined the copy after the first comparison.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/modules/mirror/move/move_ends.hpp"

namespace sluice::app {

// The counters of a PostgreSQL target, together with `events`, the number of events that the sink has applied or is about to apply.
// `followed` has the labels of `tables`, for any target.
[[nodiscard]] Result<boost::json::value> read_write_counters(const MoveEnds& ends, const std::vector<MirroredTable>& tables,
                                                             std::uint64_t events);

// The labels of the tables that may have been written between two readings.
struct WrittenTables {
  std::vector<std::string> compared = {};  // the small ones, the newly followed ones, and any with more writes than the sink can have made
  std::vector<std::string> skipped = {};
  bool is_counted = false;

  [[nodiscard]] static WrittenTables between(const boost::json::value& before, const boost::json::value& now,
                                             const std::vector<MirroredTable>& tables);
  // Follows the time of the first comparison, once the second has found no difference.
  [[nodiscard]] std::string text() const;
};

}  // namespace sluice::app
