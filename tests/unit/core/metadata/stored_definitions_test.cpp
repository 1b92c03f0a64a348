// SPDX-License-Identifier: Apache-2.0
#include "core/metadata/stored_definitions.hpp"

#include <gtest/gtest.h>

#include "core/metadata/catalog.hpp"
#include "core/metadata/errc.hpp"

namespace sluice::metadata {
namespace {

TEST(StoredDefinitions, RejectAStaleRevisionEvenAfterRecreation) {
  Catalog catalog;
  ASSERT_TRUE(catalog.apply(Op(1), StoreDefinition{"c", Op(0), "first"}));
  ASSERT_TRUE(catalog.apply(Op(2), StoreDefinition{"c", Op(1), ""}));
  EXPECT_TRUE(catalog.stored_definitions().empty());
  ASSERT_TRUE(catalog.apply(Op(3), StoreDefinition{"c", Op(0), "second"}));
  for (const Op stale : {Op(0), Op(1)}) {
    const auto refused = catalog.check(StoreDefinition{"c", stale, ""});
    EXPECT_TRUE(!refused && refused.error().is(Errc::kRevisionChanged));
  }
}

TEST(StoredDefinitions, OutliveThePlacementAndSurviveEncoding) {
  const Command store = StoreDefinition{"c", Op(0), "text"};
  EXPECT_EQ(decode_command(encode(store)).value(), store);
  Catalog catalog;
  ASSERT_TRUE(catalog.apply(Op(1), store));
  ASSERT_TRUE(catalog.apply(Op(2), DefineConnector{"c", Op(0), {}}));
  ASSERT_TRUE(catalog.apply(Op(3), RemoveConnector{"c"}));
  const ByteVector snapshot = catalog.encode_snapshot();
  EXPECT_EQ(Catalog::decode_snapshot(snapshot).value().stored_definitions().at("c"), (StoredDefinition{Op(1), "text"}));
  for (std::size_t size = 0; size < snapshot.size(); ++size) EXPECT_FALSE(Catalog::decode_snapshot(Bytes(snapshot).first(size))) << size;
}

TEST(StoredDefinitions, AreLimitedInSize) {
  StoredDefinitions stored;
  const std::string largest(kStoredDefinitionBytesMax, 'x');
  EXPECT_FALSE(stored.check({"c", Op(0), largest + "x"}));
  for (std::size_t i = 1; i <= kStoredDefinitionsBytesMax / largest.size(); ++i)
    stored.apply(Op(i), {"c" + std::to_string(i), Op(0), largest});
  EXPECT_FALSE(stored.check({"c", Op(0), "x"}));
  EXPECT_TRUE(stored.check({"c1", Op(1), largest}));
  stored.apply(Op(1000), {"c1", Op(1), ""});
  EXPECT_TRUE(stored.check({"c", Op(0), largest}));
}

}  // namespace
}  // namespace sluice::metadata
