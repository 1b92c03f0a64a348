// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "runtime/modules/mirror/compare/table_pair.hpp"

namespace sluice::mirror {

// A row that differed in a scan, perhaps only because a change was in flight.
struct Suspect {
  std::uint64_t id = 0;
  Key key = {};
};

struct Finding {
  enum class Kind : std::uint8_t { kChanged, kMissing, kExtra, kUndecided };

  Kind kind = Kind::kUndecided;
  std::uint64_t id = 0;
  Key key = {};
  std::uint64_t count = 1;  // of missing or extra duplicates
};

// Reads the suspects again until each has matched or is proven to differ, and returns those that never matched.
//
// A row matches if the target holds a value that the source had during the recheck. It differs if the source's row was not written from
// before a catch-up until after the read of the target, because then no change of it was in flight.
[[nodiscard]] Result<std::vector<Finding>> recheck(TablePair& pair, bool has_key, std::vector<Suspect> suspects);

}  // namespace sluice::mirror
