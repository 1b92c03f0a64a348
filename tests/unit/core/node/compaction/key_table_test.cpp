// SPDX-License-Identifier: Apache-2.0
#include "core/node/compaction/key_table.hpp"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace sluice::node {
namespace {

// Feeds every key twice per scan, and returns the number of scans.
int expect_first_records_superseded(std::size_t bytes_max, const std::vector<std::string>& keys) {
  KeyTable table(bytes_max);
  std::vector<bool> superseded(2 * keys.size());
  std::size_t peak = 0;
  int scans = 0;
  do {
    ++scans;
    for (std::size_t index = 0; index < superseded.size(); ++index) {
      if (const auto older = table.replace(as_bytes(keys[index % keys.size()]), {index, 1})) superseded[older->index] = true;
      peak = std::max(peak, table.bytes());
    }
  } while (table.next_range());
  std::vector<bool> expected(keys.size(), true);
  expected.resize(superseded.size(), false);
  EXPECT_EQ(superseded, expected);
  EXPECT_LE(peak, std::max(bytes_max, keys.front().size() + 100));
  return scans;
}

std::vector<std::string> numbered_keys(int count, std::size_t padding = 0) {
  std::vector<std::string> keys;
  keys.reserve(static_cast<std::size_t>(count));
  for (int i = 0; i < count; ++i) keys.push_back(std::string(padding, 'x') + std::to_string(i));
  return keys;
}

TEST(KeyTable, NeedsOneScanIfTheKeysFit) {
  EXPECT_EQ(expect_first_records_superseded(64'000, numbered_keys(1000)), 1);
}

TEST(KeyTable, StaysWithinItsLimitWithTenTimesAsManyKeys) {
  EXPECT_LE(expect_first_records_superseded(64'000, numbered_keys(16'000)), 20);
}

TEST(KeyTable, TakesKeysThatAreLargerThanItsLimit) {
  expect_first_records_superseded(1000, numbered_keys(9, 5000));
}

}  // namespace
}  // namespace sluice::node
