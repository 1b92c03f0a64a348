// SPDX-License-Identifier: Apache-2.0
#include "core/metadata/kafka_configs.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/metadata/catalog.hpp"
#include "core/metadata/errc.hpp"

namespace sluice::metadata {
namespace {

using std::chrono::hours;

TopicOptions with_configs(const KafkaConfigs& configs, TopicOptions options = kafka_topic_options(1)) {
  for (const auto& [name, value] : configs) EXPECT_TRUE(set_kafka_config(options, name, value)) << name;
  return options;
}

TEST(KafkaConfigValues, EveryDescribedDefaultCanBeSetAndChangesNoOption) {
  for (const KafkaConfig& config : kafka_configs()) {
    if (config.is_removed()) continue;
    const TopicOptions defaults = kafka_topic_options(1);
    EXPECT_EQ(kafka_config_value(defaults, config), config.default_value) << config.name;
    TopicOptions options = with_configs({{std::string(config.name), std::string(config.default_value)}});
    EXPECT_EQ(kafka_time_limits(options), kafka_time_limits(defaults)) << config.name;
    options.kafka_configs.clear();
    EXPECT_EQ(options, defaults) << config.name;
  }
}

TEST(KafkaConfigValues, AreStoredInKafkasFormEvenIfTheOptionIsRounded) {
  const std::vector<std::array<std::string, 3>> cases{{"cleanup.policy", " delete , compact", "delete,compact"},
                                                      {"preallocate", "TRUE", "true"},
                                                      {"retention.ms", "+010", "10"},
                                                      {"compression.type", "gzip", "gzip"},
                                                      {"max.message.bytes", "0", "0"},
                                                      {"segment.bytes", "1024", "1024"},
                                                      {"min.cleanable.dirty.ratio", "1", "1.0"},
                                                      {"min.cleanable.dirty.ratio", "0.010", "0.01"},
                                                      {"min.cleanable.dirty.ratio", "0.0001", "1.0E-4"},
                                                      {"leader.replication.throttled.replicas", "0:1, 1:2", "0:1,1:2"}};
  for (const auto& [name, given, stored] : cases) {
    const TopicOptions options = with_configs({{name, given}});
    EXPECT_EQ(options.kafka_configs, (KafkaConfigs{{name, stored}}));
    EXPECT_TRUE(check_kafka_configs(options)) << name;
  }
}

TEST(KafkaConfigValues, AreRefusedByName) {
  const std::vector<std::pair<std::string, std::string>> cases{{"retention.ms", "-2"},
                                                               {"retention.ms", "1 0"},
                                                               {"segment.bytes", "2147483648"},
                                                               {"compression.gzip.level", "0"},
                                                               {"min.cleanable.dirty.ratio", "nan"},
                                                               {"cleanup.policy", "compact,"},
                                                               {"cleanup.policy", ""},
                                                               {"message.timestamp.type", "createtime"},
                                                               {"remote.storage.enable", "true"},
                                                               {"leader.replication.throttled.replicas", "0:1,*"},
                                                               {"no.such", "1"}};
  for (const auto& [name, value] : cases) {
    TopicOptions options;
    const auto set = set_kafka_config(options, name, value);
    ASSERT_FALSE(set) << name << " = " << value;
    EXPECT_THAT(set.error().message(), testing::HasSubstr(name));
    EXPECT_EQ(options, TopicOptions());
  }
  EXPECT_FALSE(check_kafka_configs(with_configs({{"min.compaction.lag.ms", "2"}, {"max.compaction.lag.ms", "1"}})));
}

TEST(KafkaConfigValues, TheTimestampLimitOfKafkaThreeIsTheDefaultForBothDirections) {
  const auto limits =
      kafka_time_limits(with_configs({{"message.timestamp.difference.max.ms", "7200000"}, {"message.timestamp.before.max.ms", "0"}}));
  EXPECT_EQ(limits, (KafkaTimeLimits{.timestamp_before = hours(0), .timestamp_after = hours(2)}));
  EXPECT_EQ(kafka_time_limits({}), KafkaTimeLimits());
}

TEST(KafkaConfigValues, ACopyInheritsWhatDecidesAboutRecordsAndReportsWhatItSkips) {
  const CopiedOptions copied =
      options_from_kafka(3, {{"cleanup.policy", "compact"}, {"confluent.x", "1"}, {"message.format.version", "2.8-IV1"}},
                         {{"retention.ms", "3600000"}, {"retention.bytes", "-1"}, {"flush.messages", "9223372036854775807"}});
  const KafkaConfigs stored{{"cleanup.policy", "compact"}, {"message.format.version", "2.8-IV1"}, {"retention.ms", "3600000"}};
  EXPECT_EQ(copied.options, with_configs(stored, kafka_topic_options(3)));
  EXPECT_THAT(copied.skipped, testing::ElementsAre(testing::HasSubstr("confluent.x")));
}

class StoredKafkaConfigs : public testing::Test {
 protected:
  Result<Change> apply(const Command& command) {
    SLUICE_TRY(const Command decoded, decode_command(encode(command)));
    EXPECT_EQ(decoded, command);
    auto change = catalog_.apply(catalog_.applied().next(), decoded);
    EXPECT_EQ(Catalog::decode_snapshot(catalog_.encode_snapshot()).value(), catalog_);
    return change;
  }
  const KafkaConfigs& stored() { return catalog_.find(name_)->options.kafka_configs; }

  const TopicName name_{"s", "t"};
  Catalog catalog_;
};

TEST_F(StoredKafkaConfigs, NeedFeatureLevelThree) {
  ASSERT_TRUE(apply(RaiseFeatureLevel{FeatureLevel::kNegotiated}));
  ASSERT_TRUE(apply(CreateTopic{name_, {}, View(0)}));
  const std::vector<Command> commands{CreateTopic{{"s", "a"}, {.uses_record_time = true}, View(0)},
                                      ConfigureTopic{name_, with_configs({{"segment.ms", "1"}}, {})},
                                      ConfigureTopic{name_, {.segment_bytes = kSegmentBytesMin}}};
  for (const Command& command : commands) EXPECT_TRUE(apply(command).error().is(Errc::kFeatureLevel));
  ASSERT_TRUE(apply(RaiseFeatureLevel{}));
  for (const Command& command : commands) EXPECT_TRUE(apply(command));
}

TEST_F(StoredKafkaConfigs, GoWhenTheirOptionChangesWithoutThem) {
  const TopicOptions created = with_configs({{"retention.ms", "5"}, {"compression.type", "gzip"}, {"segment.ms", "1"}});
  ASSERT_TRUE(apply(RaiseFeatureLevel{}));
  ASSERT_TRUE(apply(CreateTopic{name_, created, View(0)}));
  ASSERT_TRUE(apply(SetRetention{name_, {.age = hours(1)}}));
  TopicOptions uncompressed = created;
  uncompressed.compression = entry::Codec::kNone;
  ASSERT_TRUE(apply(ConfigureTopic{name_, uncompressed, created}));
  EXPECT_EQ(stored(), (KafkaConfigs{{"segment.ms", "1"}}));
  // This client has not seen the new age, and its own value rounds to the former one.
  ASSERT_TRUE(apply(ConfigureTopic{name_, with_configs({{"retention.ms", "6"}, {"preallocate", "true"}}, created), created}));
  EXPECT_EQ(stored(), (KafkaConfigs{{"preallocate", "true"}, {"segment.ms", "1"}}));
}

TEST_F(StoredKafkaConfigs, LetACompactedTopicHaveAddedPartitions) {
  ASSERT_TRUE(apply(RaiseFeatureLevel{}));
  ASSERT_TRUE(apply(CreateTopic{name_, with_configs({{"cleanup.policy", "compact"}}), View(0)}));
  EXPECT_TRUE(apply(AddPartitions{name_, 2, View(0)}));
}

TEST_F(StoredKafkaConfigs, ATruncatedCommandIsMalformed) {
  ByteVector block;
  ByteWriter writer(block);
  encode(writer, with_configs({{"preallocate", "true"}, {"segment.ms", "1"}}));
  for (int cut = 0; cut < 40; ++cut) {
    block.pop_back();
    store_le(block.data(), narrow<std::uint32_t>(block.size() - 4));
    ByteReader reader(block);
    EXPECT_FALSE(decode_topic_options(reader)) << cut;
  }
}

}  // namespace
}  // namespace sluice::metadata
