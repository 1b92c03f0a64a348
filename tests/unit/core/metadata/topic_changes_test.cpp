// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/metadata/catalog.hpp"
#include "core/metadata/errc.hpp"
#include "core/metadata/key_layout.hpp"

namespace sluice::metadata {
namespace {

class TopicChanges : public testing::Test {
 protected:
  Result<Change> apply(const Command& command) {
    SLUICE_TRY(const Command decoded, decode_command(encode(command)));
    EXPECT_EQ(decoded, command);
    auto change = catalog_.apply(catalog_.applied().next(), decoded);
    EXPECT_EQ(Catalog::decode_snapshot(catalog_.encode_snapshot()).value(), catalog_);
    return change;
  }

  const TopicName name_{"s", "t"};
  Catalog catalog_;
};

TEST_F(TopicChanges, NeedFeatureLevelTwo) {
  ASSERT_TRUE(apply(CreateTopic{name_, {}, View(0)}));
  const std::vector<Command> commands{ConfigureTopic{name_, {.compression = entry::Codec::kZstd}},
                                      AddPartitions{name_, 2, View(0)},
                                      CreateTopic{{"kafka", "_schemas"}, {}, View(0)},
                                      CreateTopic{{"kafka", std::string(kKafkaNameMax, 'x')}, {}, View(0)},
                                      CreateTopic{{"_sluice", "kafka-groups"}, {}, View(0)},
                                      CreateTopic{{"s", "a"}, {.cleanup = Cleanup::kCompactAndDelete}, View(0)},
                                      CreateTopic{{"s", "b"}, {.tombstone_age = std::chrono::milliseconds(0)}, View(0)},
                                      CreateTopic{{"s", "c"}, {.timestamp_type = TimestampType::kLogAppendTime}, View(0)},
                                      CreateTopic{{"s", "d"}, {.partitioner = Partitioner::kMurmur2}, View(0)},
                                      CreateTopic{{"s", "e"}, {.batch_bytes_max = 1000}, View(0)}};
  for (const Command& command : commands) {
    const auto refused = apply(command);
    ASSERT_FALSE(refused);
    EXPECT_TRUE(refused.error().is(Errc::kFeatureLevel));
    EXPECT_THAT(refused.error().message(), testing::HasSubstr("sluice cluster upgrade"));
  }
  EXPECT_TRUE(apply(CreateTopic{{"kafka", "orders"}, {}, View(0)}));
  ASSERT_TRUE(apply(RaiseFeatureLevel{}));
  for (const Command& command : commands) EXPECT_TRUE(apply(command));
}

TEST_F(TopicChanges, AddedPartitionsHaveTheOpAndViewOfTheirOwnCommand) {
  ASSERT_TRUE(apply(RaiseFeatureLevel{}));
  ASSERT_TRUE(apply(CreateTopic{name_, {.partitions = 2}, View(1)}));
  ASSERT_TRUE(apply(CreateTopic{{"s", "other"}, {}, View(1)}));
  ASSERT_TRUE(apply(AddPartitions{name_, 4, View(5)}));
  const Topic topic = *apply(AddPartitions{name_, 5, View(6)}).value().extended;
  EXPECT_EQ(topic.groups, (std::vector{GroupId(1), GroupId(2), GroupId(4), GroupId(5), GroupId(6)}));
  EXPECT_EQ(topic.origin_of(1), (PartitionOrigin{Incarnation(2), View(1)}));
  EXPECT_EQ(topic.origin_of(2), (PartitionOrigin{Incarnation(4), View(5)}));
  EXPECT_EQ(topic.origin_of(3), topic.origin_of(2));
  EXPECT_EQ(topic.origin_of(4), (PartitionOrigin{Incarnation(5), View(6)}));
  for (const std::uint32_t total : {0U, 4U, 5U, kPartitionsMax + 1})
    EXPECT_TRUE(apply(AddPartitions{name_, total, View(6)}).error().is(Errc::kInvalidOption)) << total;
}

TEST_F(TopicChanges, ChangesFromTheSameBaseKeepEachOther) {
  const TopicOptions base;
  ASSERT_TRUE(apply(RaiseFeatureLevel{}));
  ASSERT_TRUE(apply(CreateTopic{name_, base, View(0)}));
  ASSERT_TRUE(apply(AddPartitions{name_, 2, View(0)}));
  ASSERT_TRUE(apply(ConfigureTopic{name_, {.retention = {.bytes = 10}}, base}));
  ASSERT_TRUE(apply(ConfigureTopic{name_, {.batch_bytes_max = 1000}, base}));
  EXPECT_FALSE(apply(ConfigureTopic{name_, {.retention = {.hard_bytes = 5}}, base}));
  EXPECT_EQ(catalog_.find(name_)->options, (TopicOptions{.partitions = 2, .retention = {.bytes = 10}, .batch_bytes_max = 1000}));
}

TEST_F(TopicChanges, CompactionAndAddedPartitionsExcludeEachOther) {
  const TopicOptions base;
  const TopicOptions compacted{.cleanup = Cleanup::kCompact};
  ASSERT_TRUE(apply(RaiseFeatureLevel{}));
  ASSERT_TRUE(apply(CreateTopic{name_, base, View(0)}));
  ASSERT_TRUE(apply(ConfigureTopic{name_, compacted, base}));
  EXPECT_TRUE(apply(AddPartitions{name_, 2, View(0)}).error().is(Errc::kInvalidOption));
  ASSERT_TRUE(apply(ConfigureTopic{name_, base, compacted}));
  ASSERT_TRUE(apply(AddPartitions{name_, 2, View(0)}));
  EXPECT_TRUE(apply(ConfigureTopic{name_, compacted, base}).error().is(Errc::kInvalidOption));
}

TEST_F(TopicChanges, FixedOptionsAreRefusedByName) {
  ASSERT_TRUE(apply(RaiseFeatureLevel{}));
  ASSERT_TRUE(apply(CreateTopic{name_, {}, View(0)}));
  EXPECT_THAT(apply(ConfigureTopic{name_, {.enforce_fsync = false, .index_sync = true}}).error().message(),
              testing::HasSubstr("enforce_fsync, index_sync"));
  EXPECT_THAT(apply(ConfigureTopic{name_, {.batch_bytes_max = 0}}).error().message(), testing::HasSubstr("batch_bytes_max"));
}

TEST_F(TopicChanges, GroupCommandsOfTheFirstReleaseAreReadAndIgnored) {
  for (const std::uint16_t kind : {std::uint16_t{7}, std::uint16_t{8}}) {
    ByteVector bytes;
    ByteWriter writer(bytes);
    writer.put(std::uint16_t{3});
    writer.put(kind);
    for (const std::string_view name : {"s", "t", "g", "m"}) writer.put_sized(name);
    if (kind == 8) writer.put(std::uint64_t{7});
    EXPECT_FALSE(apply(decode_command(bytes).value()).value().affects_partitions());
    for (std::size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode_command(Bytes(bytes).first(size))) << size;
  }
}

TEST(KeyLayouts, Murmur2AgreesWithTheJavaClient) {
  const auto partition = [](std::string_view key, std::uint32_t count) {
    return KeyLayout{count, Partitioner::kMurmur2}.partition_of(as_bytes(key));
  };
  EXPECT_EQ(partition("wu", 10), 0U);
  EXPECT_EQ(partition("thingäöüÄÖÜ", 10), 2U);
  EXPECT_EQ(partition("100:48069", 12), 9U);
  EXPECT_EQ(partition("", 1000), 681U);
  EXPECT_EQ(partition("foobar", 4095), (static_cast<std::uint32_t>(-790332482) & 0x7fffffffU) % 4095);
}

TEST(TopicNames, FollowKafkaInItsStreamOnly) {
  for (const char* name : {"kafka/_schemas", "kafka/-x", "kafka/.x", "kafka/..."}) EXPECT_TRUE(parse_topic_name(name)) << name;
  for (const char* name : {"kafka/.", "kafka/..", "kafka/", "kafka/a/b", "s/_x", "_other/x", "_sluice/kafka-groups"})
    EXPECT_FALSE(parse_topic_name(name)) << name;
  EXPECT_FALSE(parse_topic_name("kafka/" + std::string(kKafkaNameMax + 1, 'x')));
}

}  // namespace
}  // namespace sluice::metadata
