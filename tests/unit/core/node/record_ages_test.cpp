// SPDX-License-Identifier: Apache-2.0
// Retention by the records' own timestamps. Timers do not run here: resume_retention() looks as they do.
#include "tests/unit/core/node/partition_fixture.hpp"

namespace sluice::node {
namespace {

using std::chrono::hours;

class RetentionByRecordTime : public PartitionFixture {
 protected:
  void SetUp() override { open(); }
  void open() {
    start_host();
    host_->set_options(topic_);  // the fixture opens the log with small segments
    queue_.run_all();
  }
  // One batch, whose records are dated this many hours from now.
  void append_dated(std::initializer_list<int> distances, std::size_t bytes = 1) {
    entry::BatchBuilder builder;
    const std::string payload(bytes, 'x');
    for (const int distance : distances) {
      RecordView record;
      record.payload = as_bytes(payload);
      record.origin_timestamp = clock_.wall() + std::chrono::microseconds(hours(distance)).count();
      ASSERT_TRUE(builder.add(record));
    }
    host_->append({*std::move(builder).finish()}, [](const Result<Proposed>& outcome) { EXPECT_TRUE(outcome.has_value()); });
    queue_.run_all();
  }
  Offset first_after(std::chrono::milliseconds time) {
    clock_.advance(time);
    for (int reads = 0; reads < 10; ++reads) {
      host_->resume_retention();
      queue_.run_all();
    }
    EXPECT_TRUE(warnings_.empty());
    return host_->inspect()->first_offset;
  }

  metadata::TopicOptions topic_{
      .segment_bytes = 64U << 20, .retention = {.wait_for_consumers = true, .age = hours(8)}, .uses_record_time = true};
};

TEST_F(RetentionByRecordTime, ExpiredRecordsStayLongEnoughForARunningConsumer) {
  append_dated({-100, -9});
  EXPECT_EQ(first_after(kExpiredOnArrivalStay - std::chrono::seconds(1)), Offset(0));
  EXPECT_EQ(first_after(std::chrono::seconds(2)), Offset(2));
}

TEST_F(RetentionByRecordTime, TheNewestRecordOfASegmentDecidesWhereverItIs) {
  append_dated({-100}, 2U << 20);
  append_dated({-100, 5, -100});
  append_dated({-100}, 2U << 20);
  EXPECT_EQ(first_after(hours(3)), Offset(0));
  append_dated({-100});
  EXPECT_EQ(first_after(hours(9)), Offset(0));
  EXPECT_EQ(first_after(hours(2)), Offset(6));
}

TEST_F(RetentionByRecordTime, OnlyLeadingSegmentsGoAndARestartChangesNothing) {
  append_dated({-1});
  clock_.advance(hours(3));
  append_dated({0});
  EXPECT_EQ(first_after(hours(3)), Offset(0));
  open();
  EXPECT_EQ(first_after(hours(2)), Offset(1));
}

TEST_F(RetentionByRecordTime, WaitsForASinkAndHeedsAnAgeThatWasRaisedMeanwhile) {
  host_->propose(partition::RegisterGroup{"sink"}, [](const Result<PartitionView>& outcome) { EXPECT_TRUE(outcome.has_value()); });
  append_dated({-10});
  EXPECT_EQ(first_after(hours(1)), Offset(0));
  host_->set_retention({.age = hours(12)});
  EXPECT_EQ(first_after(hours(0)), Offset(0));
  EXPECT_EQ(first_after(hours(2)), Offset(1));
}

TEST_F(RetentionByRecordTime, AppliesNeitherToOlderTopicsNorToLogAppendTime) {
  append_dated({-100});
  metadata::TopicOptions older = topic_;
  older.uses_record_time = false;
  host_->set_options(older);
  EXPECT_EQ(first_after(hours(1)), Offset(0));
  topic_.timestamp_type = metadata::TimestampType::kLogAppendTime;
  host_->set_options(topic_);
  EXPECT_EQ(first_after(hours(1)), Offset(0));
  EXPECT_EQ(first_after(hours(7)), Offset(1));
}

TEST_F(RetentionByRecordTime, SegmentSizeAndSegmentAgeChangeOnARunningPartition) {
  const auto sealed = [&] { return host_->inspect()->entries->sealed_segments().size(); };
  topic_.segment_bytes = 8U << 20;
  topic_.kafka_configs = {{"segment.ms", "60000"}};
  host_->set_options(topic_);
  append_dated({0}, 700'000);
  const std::size_t before = sealed();
  append_dated({0}, 700'000);
  EXPECT_EQ(sealed(), before);
  topic_.segment_bytes = metadata::kSegmentBytesMin;
  host_->set_options(topic_);
  append_dated({0});
  EXPECT_EQ(sealed(), before + 1);
  clock_.advance(std::chrono::seconds(61));
  append_dated({0});
  EXPECT_EQ(sealed(), before + 2);
}

}  // namespace
}  // namespace sluice::node
