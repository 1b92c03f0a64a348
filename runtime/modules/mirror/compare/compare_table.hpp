// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "runtime/modules/mirror/compare/recheck.hpp"

namespace sluice::mirror {

// A comparison stops once it has more findings than this. A source accepts as many keys for a repair.
inline constexpr std::size_t kFindingsMax = 1000;

enum class Method : std::uint8_t {
  kKeyRanges,  // both sides sort the key alike, so a chunk is a range of keys
  kKeyHashes,  // a chunk is a set of key hashes
  kRowHashes,  // there is no key; a chunk is a set of row hashes
};

struct Comparison {
  std::uint64_t rows = 0;              // of the source, in the part that was compared
  std::vector<Finding> findings = {};  // at most kFindingsMax
  bool complete = true;                // false if more rows may differ than `findings` lists
};

// Lets a comparison by key ranges continue an interrupted one. The other methods ignore it.
struct Resumption {
  Key after = {};          // the rows up to this key were equal; empty starts at the beginning
  std::uint64_t rows = 0;  // their number
  // Receives later values of these two, for as long as all rows were equal.
  std::function<void(const Key& after, std::uint64_t rows)> save = {};
};

// Compares the two tables while they are written. Memory is bounded, and each side is read a bounded number of times.
[[nodiscard]] Result<Comparison> compare_table(TablePair& pair, Method method, const Resumption& resumption = {});

}  // namespace sluice::mirror
