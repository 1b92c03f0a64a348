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

}  // namespace
}  // namespace sluice::client
