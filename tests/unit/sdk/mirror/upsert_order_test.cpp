// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <sluice/mirror/upsert_order.hpp>

namespace sluice::mirror {
namespace {

using UpsertDecision = UpsertOrder::Decision;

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

}  // namespace
}  // namespace sluice::mirror
