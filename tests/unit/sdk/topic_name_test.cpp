// SPDX-License-Identifier: Apache-2.0
#include <sluice/topic_name.hpp>

#include <gtest/gtest.h>

#include <set>

namespace sluice {

TEST(ToTopicName, IsStable) {
  EXPECT_EQ(to_topic_name("public.orders"), "public.orders");
  EXPECT_EQ(to_topic_name("public.Order Items"), "public.Order_Items-53dfc09d");
}

TEST(ToTopicName, KeepsAwkwardNamesValidAndDistinct) {
  const std::set<std::string> external{"", "a b", "a/b", "a_b", "..", "_x", "注文", "顧客", std::string(129, '_'), std::string(130, '_')};
  std::set<std::string> topics;
  for (const std::string& name : external) EXPECT_TRUE(is_topic_name(*topics.insert(to_topic_name(name)).first)) << name;
  EXPECT_EQ(topics.size(), external.size());
}

}  // namespace sluice
