// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/core/client/client_fixture.hpp"

namespace sluice::client {
namespace {

using TopicCompression = ClientTest;
using RetentionChange = ClientTest;

TEST_F(TopicCompression, ARetriedBatchIsStoredOnceAcrossARestart) {
  const std::vector<std::string> lines(100, std::string(1000, 'x'));
  for (const Codec codec : {Codec::kLz4, Codec::kZstd, Codec::kNone}) {
    const TopicInfo topic = create(std::string(entry::to_string(codec)), {.compression = codec});
    AppendBatch batch = batch_of(lines);
    batch.set_request({ClientId{1, 1}, RequestNumber(1)});
    ASSERT_TRUE(client_->append(topic.partitions[0].ref, batch));
    restart();
    EXPECT_EQ(client_->append(topic.partitions[0].ref, batch).value().base_offset, Offset(0));
    EXPECT_EQ(read_all(topic.partitions[0].ref), lines);
    EXPECT_EQ(client_->describe_topic(topic.name).value().partitions[0].size_bytes < 10'000, codec != Codec::kNone);
  }
}

TEST_F(TopicCompression, PartialReadsKeepTheirLimitsAndShareTheDecompressedBatch) {
  const PartitionRef partition = create("a").partitions[0].ref;
  const std::vector<std::string> lines(100, std::string(1000, 'x'));
  for (int i = 0; i < 2; ++i) append(partition, lines);
  const ReadResult by_count = client_->read(partition, {.records_max = 3}).value();
  const ReadResult by_bytes = client_->read(partition, {.from = Offset(2), .bytes_max = 5000}).value();
  EXPECT_EQ(client_->read(partition, {.records_max = 3, .whole_entries = true}).value().next, Offset(100));
  EXPECT_EQ(client_->read(partition, {.bytes_max = 5000, .whole_entries = true}).value().next, Offset(100));
  const TimestampUs second = client_->read(partition, {.from = Offset(150)}).value().records.at(0).timestamp;
  EXPECT_EQ(client_->offset_for_time(partition, second).value(), Offset(100));
  stop();
  ASSERT_EQ(by_count.records.size(), 3U);
  ASSERT_EQ(by_bytes.records.size(), 5U);
  EXPECT_EQ(by_count.records[2].record.payload->data(), by_bytes.records[0].record.payload->data());
  EXPECT_EQ(as_text(*by_bytes.records[4].record.payload), lines[6]);
}

TEST_F(RetentionChange, AppliesToAnOpenPartitionAndSurvivesARestart) {
  const TopicInfo topic = create("a", {.segment_bytes = kSegmentBytesMin, .compression = Codec::kNone});
  const auto fill = [&] {
    for (int i = 0; i < 3; ++i) append(topic.partitions[0].ref, {std::string(600'000, 'x')});
  };
  const auto describe = [&] { return client_->describe_topic(topic.name).value(); };
  fill();
  ASSERT_TRUE(client_->set_retention(topic.name, {.bytes = kSegmentBytesMin}));
  wait_until([&] { return describe().partitions[0].first_offset == Offset(2); });

  const RetentionOptions longer{.age = std::chrono::hours(1)};
  EXPECT_EQ(client_->set_retention(topic.name, longer).value().options.retention, longer);
  fill();
  restart();
  EXPECT_EQ(describe().options.retention, longer);
  EXPECT_EQ(describe().partitions[0].first_offset, Offset(2));
}

TEST_F(RetentionChange, RejectsInvalidLimitsAndUnknownTopics) {
  const TopicInfo topic = create("a");
  EXPECT_FALSE(client_->set_retention(topic.name, {.bytes = 10, .hard_bytes = 5}));
  EXPECT_EQ(client_->describe_topic(topic.name).value().options, topic.options);
  EXPECT_TRUE(client_->set_retention({"s", "other"}, {}).error().is(Errc::kTopicNotFound));
}

using TopicChange = ClientTest;

TEST_F(TopicChange, AddedPartitionsInheritConsumersAndSurviveAKill) {
  const TopicInfo before = create("a");
  append(before.partitions[0].ref, {"old"});
  ASSERT_TRUE(client_->begin_assignment(before.partitions[0].ref, "sink", Offset(1)));
  const TopicInfo after = client_->add_partitions(before.name, 3).value();
  EXPECT_EQ(after.incarnation, before.incarnation);
  EXPECT_EQ(client_->key_layout(before.partitions[0].ref), KeyLayout{.partitions = 3});
  EXPECT_FALSE(after.partitions[0].is_added);
  EXPECT_TRUE(after.partitions[1].is_added);
  const PartitionRef added = after.partitions.at(2).ref;
  append(added, {"new"});
  const Epoch epoch = client_->begin_assignment(added, "sink", Offset(1)).value().epoch;
  EXPECT_FALSE(client_->add_partitions(before.name, 3));
  continue_on_a_copy();
  EXPECT_EQ(client_->position(added, "sink").value(), (GroupPosition{epoch, Offset(0), Offset(0)}));
  EXPECT_EQ(read_all(added), std::vector<std::string>{"new"});
  EXPECT_EQ(read_all(before.partitions[0].ref), std::vector<std::string>{"old"});
}

TEST_F(TopicChange, CompressionAppliesAtOnceAndOldRecordsStayReadable) {
  TopicInfo topic = create("a", {.compression = Codec::kNone});
  const PartitionRef partition = topic.partitions[0].ref;
  const std::string line(100'000, 'x');
  append(partition, {line});
  topic.options.compression = Codec::kZstd;
  topic.options.partitioner = Partitioner::kMurmur2;
  ASSERT_TRUE(client_->configure_topic(topic.name, topic.options));
  append(partition, {line});
  restart();
  const TopicInfo after = client_->describe_topic(topic.name).value();
  EXPECT_EQ(after.options, topic.options);
  EXPECT_LT(after.partitions[0].size_bytes, 120'000U);
  EXPECT_EQ(read_all(partition), std::vector(2, line));
}

TEST_F(TopicChange, AnExistingDirectoryKeepsItsFeatureLevel) {
  EXPECT_EQ(node_->feature_level(), metadata::kNewestFeatureLevel);
  stop();
  node::NodeOptions old = node_options("old");
  old.initial_level = metadata::FeatureLevel::kInitial;
  ASSERT_TRUE(node::Node::open(std::move(old)));
  start("old");
  const TopicInfo topic = create("a");
  EXPECT_EQ(node_->feature_level(), metadata::FeatureLevel::kInitial);
  EXPECT_EQ(client_->add_partitions(topic.name, 2).error().code(), "metadata.feature_level");
  EXPECT_TRUE(client_->configure_topic(topic.name, {.retention = {.age = std::chrono::hours(1)}}));
}

}  // namespace
}  // namespace sluice::client
