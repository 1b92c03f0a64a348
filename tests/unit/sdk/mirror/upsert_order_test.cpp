// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <sluice/mirror/upsert_order.hpp>

namespace sluice::mirror {
namespace {

using UpsertDecision = UpsertOrder::Decision;

UpsertDecision admit_in_partition(UpsertOrder& order, int key, std::uint32_t partition, std::int64_t time_us) {
  return order.admit({.key = std::to_string(key), .partition = partition, .time_us = time_us, .has_sibling_partitions = true});
}

TEST(UpsertOrder, OrdersRetriesByTheirOriginalOffsets) {
  UpsertOrder order;
  order.reject({.key = "a", .offset = 1});
  EXPECT_EQ(order.admit({.key = "a", .offset = 2}), UpsertDecision::kWrite);
  order.reject({.key = "a", .offset = 3});
  order.reject({.key = "a", .offset = 4});
  order = UpsertOrder(order.encode());
  const auto retry = [&](std::uint64_t offset) { return order.admit({.key = "a", .offset = offset, .is_retried = true}); };
  EXPECT_EQ(retry(1), UpsertDecision::kSkip);
  EXPECT_EQ(retry(4), UpsertDecision::kWrite);
  EXPECT_EQ(retry(3), UpsertDecision::kSkip);
  EXPECT_EQ(retry(4), UpsertDecision::kWrite);
  EXPECT_EQ(order.admit({.key = "a", .log = "restored", .offset = 1, .is_retried = true}), UpsertDecision::kUnorderedRetry);
  for (int key = 0; key < 1000; ++key) order.reject({.key = std::to_string(key), .offset = 5});
  EXPECT_EQ(retry(4), UpsertDecision::kUnorderedRetry);
}

TEST(UpsertOrder, OrdersAMovedKeyByTime) {
  UpsertOrder order;
  EXPECT_EQ(admit_in_partition(order, 1, 0, 20), UpsertDecision::kWrite);
  order = UpsertOrder(order.encode());
  EXPECT_EQ(admit_in_partition(order, 1, 1, 10), UpsertDecision::kSkip);
  EXPECT_EQ(admit_in_partition(order, 1, 1, 30), UpsertDecision::kWrite);
  EXPECT_EQ(admit_in_partition(order, 1, 0, 30), UpsertDecision::kUnorderedKey);
}

TEST(UpsertOrder, WarnsOfForgottenKeysOnlyIfKeysMove) {
  for (const int first : {0, 1000}) {
    UpsertOrder order;
    for (int key = 0; key < 1000; ++key) EXPECT_EQ(admit_in_partition(order, key, 0, 20), UpsertDecision::kWrite);
    order = UpsertOrder(order.encode());
    bool warns = false;
    for (int key = first; key < first + 1000; ++key) warns |= admit_in_partition(order, key, 1, 10) == UpsertDecision::kUnorderedKey;
    EXPECT_EQ(warns, first == 0);
  }
}

}  // namespace
}  // namespace sluice::mirror
