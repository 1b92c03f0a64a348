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

TEST(UpsertOrder, SkipsAReplacedChangeAndRefusesAnOutdatedOne) {
  const auto change = [](const std::string& row, const std::string& fields, std::uint64_t offset, bool is_retried = false) {
    return UpsertOrder::Change{
        .writes = {row, row + fields}, .conflicts = {row}, .replacements = {row + fields}, .offset = offset, .is_retried = is_retried};
  };
  UpsertOrder order;
  order.reject_change(change("a", "x", 1));
  order.reject_change(change("b", "x", 2));
  order.reject_change(change("c", "x", 3));
  EXPECT_EQ(order.admit_change(change("a", "x", 4)), UpsertDecision::kWrite);
  EXPECT_EQ(order.admit_change(change("b", "y", 5)), UpsertDecision::kWrite);
  order = UpsertOrder(order.encode());
  EXPECT_EQ(order.admit_change(change("a", "x", 1, true)), UpsertDecision::kSkip);
  EXPECT_EQ(order.admit_change(change("b", "x", 2, true)), UpsertDecision::kRefuse);
  EXPECT_EQ(order.admit_change(change("c", "x", 3, true)), UpsertDecision::kWrite);
  EXPECT_EQ(order.admit_change(change("d", "x", 3, true)), UpsertDecision::kUnorderedRetry);
}

TEST(UpsertOrder, KeepsTheStoredNoteOfAPartition) {
  const std::string note = R"({"log":"1 2 3","offsets":[4,7],"rows":"r5 1 6 4 8 "})";
  EXPECT_EQ(UpsertOrder(note).encode(), note);
  EXPECT_EQ(UpsertOrder(R"({"log":{"index":0},"offsets":{"index":0}})").encode(), "");
}

}  // namespace
}  // namespace sluice::mirror
