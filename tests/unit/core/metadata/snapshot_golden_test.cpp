// SPDX-License-Identifier: Apache-2.0
// golden/snapshot-vN.hex: a snapshot as the releases of format version N write it. A file that is there never changes; a new version adds
// one.
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <ios>
#include <string>
#include <vector>

#include "core/base/checksum.hpp"
#include "core/metadata/catalog.hpp"

namespace sluice::metadata {
namespace {

ByteVector golden(std::uint16_t version) {
  std::ifstream file(fmt::format("{}/snapshot-v{}.hex", SLUICE_GOLDEN_DIR, version));
  ByteVector out;
  unsigned byte = 0;
  while (file >> std::hex >> byte) out.push_back(static_cast<std::byte>(byte));
  return out;
}

// What the files hold; an age came with version 2, connectors and consumer groups with version 3.
Catalog expected(std::uint16_t version) {
  RetentionOptions retention{.bytes = 1ULL << 20, .wait_for_consumers = true, .hard_bytes = 2ULL << 20};
  if (version >= 2) retention.age = std::chrono::hours(24);
  const TopicOptions quick{.partitions = 2,
                           .enforce_fsync = false,
                           .flush_interval = std::chrono::milliseconds(100),
                           .segment_bytes = 1ULL << 20,
                           .index_sync = version >= 4,
                           .compression = entry::Codec::kNone};
  std::vector<Command> history{CreateTopic{{"s", "a"}, quick, View(3)},
                               SetPaused{"orders", true},
                               SetPaused{"audit", true},
                               CreateTopic{{"s", "b"}, {.retention = retention, .compression = entry::Codec::kNone}, View(0)},
                               CreateTopic{{"s", "c"}, {}, View(0)},
                               DeleteTopic{{"s", "c"}}};
  if (version >= 3) {
    const ByteVector definition(3, std::byte{0x7e});
    history.insert(history.end(),
                   {DefineConnector{"orders", Op(0), definition}, DefineConnector{"audit", Op(0), {}},
                    PlaceConnector{"orders", {0x0102030405060708, 0x090a}}, RetiredCommand{}, RetiredCommand{}, RetiredCommand{}});
  }
  if (version >= 5) history.emplace_back(StoreDefinition{"c", Op(0), "{}"});
  if (version >= 6) history.emplace_back(RaiseFeatureLevel{FeatureLevel::kNegotiated});
  if (version >= 7) history.emplace_back(AddPartitions{{"s", "b"}, 2, View(4)});
  if (version >= 8) {
    TopicOptions configured = quick;
    configured.uses_record_time = true;
    configured.kafka_configs = {{"segment.ms", "5"}};
    history.insert(history.end(), {RaiseFeatureLevel{FeatureLevel::kStatePatches}, ConfigureTopic{{"s", "a"}, configured}});
  }
  Catalog catalog;
  std::uint64_t op = 0;
  for (const Command& command : history) EXPECT_TRUE(catalog.apply(Op(++op), command).has_value());
  return catalog;
}

// Versions 3 to 6 of the files hold two consumer groups, which are read and dropped.
ByteVector without_consumer_groups(ByteVector snapshot) {
  ByteVector groups;
  ByteWriter writer(groups);
  writer.put(std::uint32_t{2});
  encode(writer, TopicName{"s", "a"});
  writer.put_sized(std::string_view("g"));
  constexpr std::ptrdiff_t kGroupsBytes = 2 * (3 * 5 + 8 + 4) + 3 * (6 + 8);
  const auto count = std::ranges::search(snapshot, groups).begin();
  if (count == snapshot.end()) return snapshot;
  *count = std::byte{0};
  snapshot.erase(count + 4, count + 4 + kGroupsBytes);
  return snapshot;
}

TEST(SnapshotGolden, OfEveryVersionIsRead) {
  for (std::uint16_t version = 1; version <= kFormatVersion; ++version) {
    const auto read = Catalog::decode_snapshot(golden(version));
    ASSERT_TRUE(read.has_value()) << version << ": " << read.error().to_string();
    EXPECT_EQ(*read, expected(version)) << version;
  }
}

// Without connectors and consumer groups a catalog is written as the release before reads it.
TEST(SnapshotGolden, OfTheOldestVersionThatHasRoomForItIsWhatIsWritten) {
  for (std::uint16_t version = 2; version <= kFormatVersion; ++version)
    EXPECT_EQ(expected(version).encode_snapshot(), without_consumer_groups(golden(version))) << version;
}

// The same with every compiler: nodes compare their catalogs by it.
TEST(SnapshotGolden, HasAKnownHash) {
  EXPECT_EQ(expected(3).hash(), xxh3_64(without_consumer_groups(golden(3))));
  EXPECT_EQ(xxh3_64(golden(3)), 0x86cb08f1c1df60a8U);
}

}  // namespace
}  // namespace sluice::metadata
