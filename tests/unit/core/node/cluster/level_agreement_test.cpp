// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/level_agreement.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

#include "core/bus/handshake.hpp"
#include "core/bus/vsr_codec.hpp"
#include "core/log/format/segment_page.hpp"
#include "core/metadata/command.hpp"
#include "core/node/cluster/member_file.hpp"
#include "core/node/cluster/wire.hpp"
#include "core/node/disk/data_directory.hpp"
#include "core/node/errc.hpp"
#include "core/partition/op.hpp"

namespace sluice::node {
namespace {

using metadata::FeatureLevel;
using testing::HasSubstr;

constexpr FeatureLevel kSecond = FeatureLevel::kNegotiated;

ClusterStatus three_members(MemberLevels levels) {
  ClusterStatus status;
  for (const char* name : {"a", "b", "c"}) status.members.push_back({.name = name, .reachable = true, .levels = levels});
  return status;
}

TEST(LevelAgreement, NamesEveryMemberThatPreventsIt) {
  ClusterStatus status = three_members({.supported = kSecond});
  EXPECT_TRUE(check_all_support(status, kSecond));
  status.members[0].reachable = false;
  status.members[1].has_space = false;
  status.members[2].levels = {};
  const auto refused = check_all_support(status, kSecond);
  ASSERT_FALSE(refused);
  EXPECT_TRUE(refused.error().is(Errc::kFeatureLevel));
  EXPECT_THAT(refused.error().message(), testing::AllOf(HasSubstr("'a' is unreachable"), HasSubstr("'b' is out of disk space"),
                                                        HasSubstr("'c' supports only level 1")));
}

TEST(LevelAgreement, IsCompleteOnlyWhenEveryMemberHasStoredTheLevel) {
  ClusterStatus status = three_members({kSecond, kSecond});
  EXPECT_TRUE(check_all_require(status, kSecond));
  status.members[1].levels.required = FeatureLevel::kInitial;
  const auto refused = check_all_require(status, kSecond);
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().message(), HasSubstr("'b' has not stored the level"));
}

TEST(LevelAgreement, TakesAHeartbeatWithoutLevelsForTheFirstRelease) {
  const MemberLevels levels{kSecond, FeatureLevel::kInitial};
  ByteVector frame = encode_frame(Heartbeat{.hears = 5, .levels = levels, .free_bytes = 7});
  EXPECT_EQ(decode_heartbeat(frame)->free_bytes, 7U);
  EXPECT_EQ(decode_heartbeat(frame)->levels, levels);
  frame.resize(12);  // the size in release 0.1
  EXPECT_EQ(decode_heartbeat(frame)->levels, MemberLevels{});
  EXPECT_EQ(decode_heartbeat(frame)->hears, 5);
  EXPECT_FALSE(decode_heartbeat(frame)->free_bytes);
}

TEST(LevelAgreement, ChangesTheMemberFileVersionOnlyWithALevel) {
  MemberState state{.seat = {"demo", {"a", "b", "c"}, 1}};
  EXPECT_EQ(load_le<std::uint16_t>(encode_member(state).data()), 1);
  state.required_level = kSecond;
  EXPECT_EQ(load_le<std::uint16_t>(encode_member(state).data()), 2);
  EXPECT_EQ(decode_member(encode_member(state))->required_level, kSecond);

  state.required_level = FeatureLevel{static_cast<std::uint16_t>(std::to_underlying(metadata::kNewestFeatureLevel) + 1)};
  const auto refused = decode_member(encode_member(state));
  ASSERT_FALSE(refused);
  EXPECT_TRUE(refused.error().is(Errc::kNewerFormat));
  EXPECT_THAT(refused.error().message(), HasSubstr(fmt::format("node 'b' needs feature level {}", state.required_level)));
}

// A member of the previous release must never receive a newer version. To raise one, see "Feature levels" in docs/internals/cluster.md.
TEST(LevelAgreement, CoversEveryFormatVersion) {
  EXPECT_EQ(metadata::kNewestFeatureLevel, FeatureLevel::kKafkaBatches);
  EXPECT_EQ(metadata::kFormatVersion, 8);  // version 8 needs level 3
  EXPECT_EQ(std::variant_size_v<metadata::Command>, 12U);
  EXPECT_EQ(partition::kOpVersion, 7);                          // version 7 needs level 5
  EXPECT_EQ(std::variant_size_v<partition::PartitionOp>, 11U);  // RegisterGroup goes only to added partitions, which need level 2
  EXPECT_EQ(partition::kEnvelopeVersion, 3);                    // a patch needs level 3
  EXPECT_EQ(log::kSegmentVersion, 2U);
  EXPECT_EQ(kReplicatedDirectoryFormat, 2U);
  EXPECT_EQ(bus::kProtocolVersion, 1);
  EXPECT_EQ(bus::kVsrCodecVersion, 1);
}

}  // namespace
}  // namespace sluice::node
