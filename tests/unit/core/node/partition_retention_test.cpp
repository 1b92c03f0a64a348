// SPDX-License-Identifier: Apache-2.0
// A partition that gives records up by their age. Timers do not run here: resume_retention() looks as they do.
#include "core/log/errc.hpp"
#include "tests/unit/core/node/partition_fixture.hpp"

namespace sluice::node {
namespace {

using std::chrono::hours;

class PartitionRetention : public PartitionFixture {
 protected:
  void SetUp() override { open(); }
  void open() {
    start_host({.retention = {.wait_for_consumers = true, .age = hours(4)}});
    queue_.run_all();  // the gap of a start without a witness
  }
  void append() {
    PartitionFixture::append();
    queue_.run_all();
  }
  void look() {
    host_->resume_retention();
    queue_.run_all();
  }
  Offset first() { return host_->inspect()->first_offset; }
};

TEST_F(PartitionRetention, AReaderAndAProducerInsideAGapThatIsNotSyncedYetGetNoFinalError) {
  std::vector<Result<Proposed>> appended;
  const auto produce = [&](std::int32_t sequence) {
    entry::EntryDraft draft = batch_of("x");
    draft.set_producer({.id = 7, .epoch = 0, .first = sequence});
    host_->append({std::move(draft)}, [&](Result<Proposed> outcome) { appended.push_back(std::move(outcome)); });
  };
  produce(0);
  queue_.run_all();
  start_host();
  const Offset end = host_->inspect()->state->next_offset();
  bool was_read = false;
  host_->read({.from = end + 5}, [&](const Result<ReadOutcome>& outcome) { was_read = outcome.has_value(); });
  EXPECT_TRUE(was_read);
  produce(5);
  ASSERT_EQ(appended.size(), 2U);
  EXPECT_TRUE(!appended[1] && appended[1].error().is(Errc::kBusy));
  queue_.run_all();
  EXPECT_GT(host_->inspect()->state->next_offset(), end + 5);
}

TEST_F(PartitionRetention, AQuietPartitionExpires) {
  append();
  clock_.advance(hours(4) - std::chrono::milliseconds(1));
  look();
  EXPECT_EQ(first(), Offset(0));
  clock_.advance(std::chrono::milliseconds(1));
  look();
  EXPECT_EQ(first(), Offset(1));
  EXPECT_FALSE(has_segment(1));
  EXPECT_TRUE(has_segment(2));
  look();
  EXPECT_FALSE(has_segment(3)) << "a partition without records makes no segments";
  append();
  EXPECT_EQ(first(), Offset(1));
  EXPECT_TRUE(warnings_.empty());
}

TEST_F(PartitionRetention, APartitionOfStatesAloneDropsCheckpointedSegments) {
  const auto propose = [&](const partition::PartitionOp& op) {
    host_->propose(op, [](const Result<PartitionView>& outcome) { EXPECT_TRUE(outcome.has_value()); });
    queue_.run_all();
  };
  propose(partition::BeginSource{"in"});
  for (std::uint64_t sequence = 1; sequence <= 3; ++sequence) {
    clock_.advance(hours(2));
    propose(partition::StateEnvelope{Epoch(1), {.connector = "in", .sequence = sequence}});
  }
  EXPECT_FALSE(has_segment(1));
  open();
  EXPECT_EQ(host_->inspect()->state->source("in")->state->sequence, 3U);
}

TEST_F(PartitionRetention, AClusterNodeDoesNotTrimByOutdatedSettings) {
  int asked = 0;
  confirm_retention_ = [&] { ++asked; };
  open();
  append();
  clock_.advance(hours(5));
  look();
  host_->on_retention_confirmed(false);
  look();
  host_->set_retention({.age = hours(6)});
  host_->on_retention_confirmed(true);
  queue_.run_all();
  EXPECT_EQ(first(), Offset(0));

  clock_.advance(hours(2));
  look();
  host_->on_retention_confirmed(true);
  queue_.run_all();
  EXPECT_EQ(first(), host_->inspect()->state->next_offset());
  EXPECT_EQ(asked, 3);
}

TEST_F(PartitionRetention, ASlowButSteadyPartitionExpiresToo) {
  for (int i = 0; i < 12; ++i) {
    append();
    clock_.advance(std::chrono::minutes(30));
    look();
    // What is there is never older than the age and a quarter of it.
    EXPECT_GE(first().value(), static_cast<std::uint64_t>(std::max(0, i - 9))) << i;
    EXPECT_LE(first().value(), static_cast<std::uint64_t>(std::max(0, i - 6))) << i;
  }
  EXPECT_GT(first(), Offset(0));
  EXPECT_FALSE(has_segment(1));
}

TEST_F(PartitionRetention, ASegmentGetsNoYoungerByARestart) {
  append();
  clock_.advance(std::chrono::minutes(50));
  open();
  append();
  EXPECT_FALSE(has_segment(3)) << "it is younger than a quarter of the age";
  clock_.advance(std::chrono::minutes(10));
  append();
  EXPECT_TRUE(has_segment(4)) << "op 1 and a gap and two records";
}

TEST_F(PartitionRetention, WaitsForAConsumerAndGoesOnWhenItCommits) {
  append();
  host_->propose(partition::BeginAssignment{"sink", Offset(0)}, [](const Result<PartitionView>&) {});
  queue_.run_all();
  clock_.advance(hours(9));
  look();
  EXPECT_EQ(first(), Offset(0));
  host_->propose(partition::CommitOffset{"sink", Epoch(1), Offset(1), {.delivered = 1}}, [](const Result<PartitionView>&) {});
  queue_.run_all();
  EXPECT_EQ(first(), Offset(1)) << "the commit begins a segment, and what was before it is expired";
  EXPECT_FALSE(has_segment(1));
}

TEST_F(PartitionRetention, ATrimHoldsAfterACrashBeforeTheSegmentsWent) {
  append();
  clock_.advance(hours(4));
  host_->resume_retention();
  while (first() == Offset(0) && queue_.size() > 0) queue_.run_one();
  ASSERT_EQ(first(), Offset(1));
  ASSERT_TRUE(has_segment(1)) << "the crash comes too late";
  open();
  EXPECT_EQ(first(), Offset(1));
  look();
  EXPECT_FALSE(has_segment(1));
}

// As the start does with a limit that was lowered, or with what came since the last look.
TEST_F(PartitionRetention, ATrimThatAFullDiskRefusedAtTheStartComesWithTheNextRecord) {
  for (int i = 0; i < 3; ++i) PartitionFixture::append(std::string(5000, 'x'));
  append();  // begins the segment that the next one goes to
  std::optional<Result<void>> closed;
  host_->close(into(closed));
  queue_.run_all();
  ASSERT_TRUE(closed.has_value() && closed->has_value());
  states_.fill_up();
  start_host({.retention = {.bytes = 6000}});
  look();
  ASSERT_EQ(warnings_.size(), 1U);
  EXPECT_TRUE(warnings_.front().is(log::Errc::kStorageFull)) << warnings_.front().to_string();
  EXPECT_EQ(first(), Offset(0));
  states_.make_room();
  append();
  EXPECT_GT(first(), Offset(0));
}

}  // namespace
}  // namespace sluice::node
