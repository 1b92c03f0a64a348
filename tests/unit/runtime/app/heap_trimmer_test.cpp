// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/heap_trimmer.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace sluice::app {
namespace {

TEST(HeapTrimming, HappensOnlyWhenALargeProcessHasGrown) {
  std::uint64_t lowest = 0;
  std::vector<std::uint64_t> trimmed_at;
  for (std::uint64_t mib : {50, 96, 120, 110, 112, 113, 800, 810, 100, 120}) {
    const auto trim = [&] {
      trimmed_at.push_back(mib);
      mib -= 20;
    };
    lowest = HeapTrimmer::check(lowest, [&] { return mib << 20U; }, trim);
  }
  EXPECT_EQ(trimmed_at, (std::vector<std::uint64_t>{120, 113, 800, 120}));
}

}  // namespace
}  // namespace sluice::app
