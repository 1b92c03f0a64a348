// SPDX-License-Identifier: Apache-2.0
// A group and its replica: views, what waits for them, and what waits for the pipeline.
#include <algorithm>

#include <gmock/gmock.h>

#include "core/log/errc.hpp"
#include "core/node/errc.hpp"
#include "core/node/group/group_host.hpp"
#include "tests/unit/core/node/host_fixture.hpp"

namespace sluice::node {
namespace {

using test::Change;
using test::MemoryStorage;
using testing::ElementsAre;

class GroupViewTest : public HostFixture {
 protected:
  // Its record waits in the queue, as on a shard.
  void start(View created_view = {}, bool had_log = false) {
    host_.reset();
    queue_ = ReorderingQueue();
    auto log = open_log();
    auto states = StateLog::open(storage_, "/data");
    ASSERT_TRUE(states.has_value()) << states.error().to_string();
    state_log_ = *std::move(states);
    writer_.emplace(*state_log_, queue_,
                    [this](std::chrono::nanoseconds, std::move_only_function<void()> task) { later_ = std::move(task); });
    host_.emplace(std::move(log), machine_, clock_, GroupStart{.states = *writer_, .created_view = created_view, .had_log = had_log});
  }
  void propose(const std::string& payload = "x", bool must_sync = true) {
    host_->propose(batch_of(payload), must_sync, [this](Result<Proposed> outcome) { outcomes_.push_back(std::move(outcome)); });
  }
  // Of the batches, without what an unclean start puts between them.
  [[nodiscard]] std::vector<std::uint32_t> views() {
    std::vector<std::uint32_t> out;
    EXPECT_TRUE(host_->log().replay(Op(1), [&](const entry::EntryView& entry) -> Result<void> {
      if (entry.header().kind == entry::EntryKind::kMessages) out.push_back(entry.header().view.value());
      return {};
    }));
    return out;
  }

  RecordingMachine machine_;
  std::unique_ptr<StateLog> state_log_;
  std::optional<StateWriter> writer_;
  std::move_only_function<void()> later_;
  std::optional<GroupHost> host_;
  std::vector<Result<Proposed>> outcomes_;
  std::optional<Result<void>> closed_;
};

TEST_F(GroupViewTest, BeginsInTheViewOfItsCreationAndInTheNextOneWithEachStart) {
  start(View(3));
  propose();
  queue_.run_all();
  start(View(3));
  queue_.run_all();
  start(View(3));
  propose();
  queue_.run_all();
  EXPECT_THAT(views(), ElementsAre(3, 5));
  EXPECT_EQ(host_->view(), View(5));
}

TEST_F(GroupViewTest, AppendsNothingBeforeItsViewIsDurable) {
  start();
  propose("one", false);
  propose("two", false);
  EXPECT_EQ(host_->log().head().op, Op(0));
  EXPECT_EQ(host_->next_offset(), Offset(2)) << "a purge takes them too";
  queue_.run_all();
  ASSERT_EQ(outcomes_.size(), 2U);
  EXPECT_EQ(outcomes_[1]->op, Op(2));
}

// In views above that of its newest entry there may have been others, which were lost.
TEST_F(GroupViewTest, GoesFarBeyondEveryViewThatItMayHaveBegunIfTheStateLogIsGone) {
  start(View(7));
  propose();
  queue_.run_all();
  host_.reset();
  ASSERT_TRUE(storage_.remove("/data/states").has_value());
  start();
  propose();
  queue_.run_all();
  EXPECT_THAT(views(), ElementsAre(7, 7 + kLostViewsMax + 1));
}

TEST_F(GroupViewTest, DoesSoWithoutAnEntryToo) {
  start(View(7), true);
  propose();
  queue_.run_all();
  EXPECT_THAT(views(), ElementsAre(7 + kLostViewsMax + 1));
}

TEST_F(GroupViewTest, WhatThePipelineDoesNotHoldWaitsForItsTurn) {
  start();
  constexpr std::size_t kMany = 3 * vsr::kPipelineMax;
  for (std::size_t i = 0; i < kMany; ++i) propose();
  queue_.run_one();  // the record
  EXPECT_EQ(host_->log().head().op, Op(vsr::kPipelineMax));
  queue_.run_all();
  ASSERT_EQ(outcomes_.size(), kMany);
  for (std::size_t i = 0; i < kMany; ++i) {
    ASSERT_TRUE(outcomes_[i].has_value()) << outcomes_[i].error().to_string();
    EXPECT_EQ(outcomes_[i]->base_offset, Offset(i));
  }
}

TEST_F(GroupViewTest, WhatWaitsForThePipelineIsAppendedBeforeItCloses) {
  start();
  for (std::size_t i = 0; i < 2 * vsr::kPipelineMax; ++i) propose();
  host_->close(into(closed_));
  queue_.run_all();
  ASSERT_TRUE(closed_.has_value());
  EXPECT_TRUE(closed_->has_value()) << closed_->error().to_string();
  EXPECT_TRUE(std::ranges::all_of(outcomes_, [](const auto& outcome) { return outcome.has_value(); }));
  EXPECT_EQ(outcomes_.size(), 2 * vsr::kPipelineMax);
}

TEST_F(GroupViewTest, IsFencedIfItsViewCannotBecomeDurable) {
  start();
  propose();
  storage_.fault = MemoryStorage::Fault{Change::kSync, 1, EIO};
  queue_.run_all();
  EXPECT_EQ(machine_.fenced.size(), 1U);
  ASSERT_EQ(outcomes_.size(), 1U);
  EXPECT_TRUE(outcomes_.front().error().is(Errc::kFatal)) << outcomes_.front().error().to_string();
  EXPECT_EQ(host_->log().head().op, Op(0));
}

TEST_F(GroupViewTest, WaitsForRoomForItsView) {
  start();
  propose("before");
  storage_.fault = MemoryStorage::Fault{Change::kWrite, 1, ENOSPC};
  queue_.run_all();
  propose("refused");
  ASSERT_EQ(outcomes_.size(), 1U);
  EXPECT_TRUE(outcomes_.front().error().is(log::Errc::kStorageFull)) << outcomes_.front().error().to_string();
  later_();
  queue_.run_all();
  ASSERT_EQ(outcomes_.size(), 2U);
  EXPECT_TRUE(outcomes_.back().has_value()) << "who came before the disk was known to be full has waited";
  EXPECT_TRUE(machine_.fenced.empty());
}

TEST_F(GroupViewTest, ClosesWithoutWaitingForRoomForItsView) {
  for (const bool full_before : {true, false}) {
    outcomes_.clear();
    closed_.reset();
    start();
    propose();
    storage_.fault = MemoryStorage::Fault{Change::kWrite, 1, ENOSPC};
    if (full_before) queue_.run_all();
    host_->close(into(closed_));
    queue_.run_all();
    ASSERT_EQ(outcomes_.size(), 1U);
    EXPECT_TRUE(outcomes_.front().error().is(log::Errc::kStorageFull)) << outcomes_.front().error().to_string();
    EXPECT_TRUE(closed_.has_value());
    EXPECT_TRUE(machine_.fenced.empty());
  }
}

}  // namespace
}  // namespace sluice::node
