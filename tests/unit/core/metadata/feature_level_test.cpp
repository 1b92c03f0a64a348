// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

#include "core/metadata/catalog.hpp"
#include "core/metadata/errc.hpp"

namespace sluice::metadata {
namespace {

constexpr auto kUnknownLevel = static_cast<std::uint16_t>(std::to_underlying(kNewestFeatureLevel) + 1);

// Commands and snapshots both end with the level.
ByteVector with_level(ByteVector bytes, std::uint16_t level) {
  store_le(&bytes[bytes.size() - sizeof(level)], level);
  return bytes;
}

TEST(FeatureLevel, StartsAtOneAndSurvivesASnapshot) {
  Catalog catalog;
  EXPECT_EQ(catalog.feature_level(), FeatureLevel::kInitial);
  ASSERT_TRUE(catalog.apply(Op(1), *decode_command(encode(RaiseFeatureLevel{}))));
  ASSERT_TRUE(catalog.apply(Op(2), RaiseFeatureLevel{}));
  EXPECT_EQ(catalog.feature_level(), kNewestFeatureLevel);
  EXPECT_EQ(Catalog::decode_snapshot(catalog.encode_snapshot())->feature_level(), kNewestFeatureLevel);
}

TEST(FeatureLevel, OfANewerReleaseIsRefusedWithBothLevels) {
  Catalog catalog;
  ASSERT_TRUE(catalog.apply(Op(1), RaiseFeatureLevel{}));
  const auto command = decode_command(with_level(encode(RaiseFeatureLevel{}), kUnknownLevel));
  const auto snapshot = Catalog::decode_snapshot(with_level(catalog.encode_snapshot(), kUnknownLevel));
  const auto checked = catalog.check(RaiseFeatureLevel{FeatureLevel{kUnknownLevel}});
  ASSERT_FALSE(command || snapshot || checked);
  for (const Error& error : {command.error(), snapshot.error(), checked.error()}) {
    EXPECT_TRUE(error.is(Errc::kTooNew));
    EXPECT_THAT(error.message(), testing::HasSubstr(fmt::format("needs feature level {}, and this release supports levels up to {}",
                                                                kUnknownLevel, kNewestFeatureLevel)));
  }
}

TEST(FeatureLevel, CannotReturnToOne) {
  EXPECT_FALSE(Catalog().check(RaiseFeatureLevel{FeatureLevel::kInitial}));
  const auto command = decode_command(with_level(encode(RaiseFeatureLevel{}), 1));
  ASSERT_FALSE(command);
  EXPECT_TRUE(command.error().is(Errc::kMalformed));
}

}  // namespace
}  // namespace sluice::metadata
