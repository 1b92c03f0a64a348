// SPDX-License-Identifier: Apache-2.0
// A lane whose records were filtered, split or failed by transforms.
#include "tests/unit/runtime/pipeline/lane_fixture.hpp"

namespace sluice::pipeline {
namespace {

class LaneTransforms : public LaneTest {
 protected:
  static constexpr int kFails = -1;

  static plugin::Outcome rejection() { return outcome(OutcomeClass::kPermanent); }
  void start_with_parts(std::initializer_list<int> counts) {
    start();
    std::vector<SharedOutputs> all;
    for (const int count : counts) {
      auto outputs = std::make_shared<RecordOutputs>();
      outputs->parts.resize(static_cast<std::size_t>(std::max(count, 0)));
      if (count == kFails) outputs->failure = std::make_unique<plugin::Outcome>(rejection());
      all.emplace_back(std::move(outputs));
    }
    ASSERT_TRUE(lane_->add(read(0, counts.size()), now_, Fate::kGap, std::move(all)));
  }
};

TEST_F(LaneTransforms, KeepsThePartsOfAnOffsetInOneBatch) {
  options_.batching.records_max = 3;
  start_with_parts({2, 0, 5});
  EXPECT_EQ(take(), (Offsets{0}));
  answer(1);
  EXPECT_EQ(commit(), 2U);
  EXPECT_EQ(take(), (Offsets{2}));
  EXPECT_EQ(batch_.parts(), 5U);
}

TEST_F(LaneTransforms, WritesNothingPastAFailureUntilItsDeadLetterIsStored) {
  start_with_parts({kFails, 1});
  EXPECT_EQ(take(), Offsets{});
  EXPECT_TRUE(lane_->settle_unsendable(*window_));
  EXPECT_EQ(take(), Offsets{});
  lane_->buried(1);
  EXPECT_EQ(commit(), 1U);
  EXPECT_EQ(take(), (Offsets{1}));
}

TEST_F(LaneTransforms, RejectedPartsMakeOneDeadLetterAndTheRestIsOfferedAgain) {
  start_with_parts({2, 3, 4});
  EXPECT_EQ(take(), (Offsets{0, 1, 2}));
  answer(1, {{3, rejection()}, {4, rejection()}});
  ASSERT_EQ(lane_->doomed().size(), 1U);
  lane_->buried(1);
  EXPECT_EQ(commit(), 2U);
  EXPECT_EQ(take(), (Offsets{2}));
  EXPECT_EQ(batch_.parts(), 4U);
}

TEST_F(LaneTransforms, ARejectedPartNeitherHidesARetryNorSkipsItsSiblings) {
  options_.failure.record = config::Disposition::kSkip;
  start_with_parts({2, 2});
  EXPECT_EQ(take(), (Offsets{0, 1}));
  EXPECT_EQ(answer(2, {{0, rejection()}, {2, rejection()}, {3, outcome(OutcomeClass::kTransient)}}).retries, 1U);
  EXPECT_EQ(lane_->doomed().size(), 1U);
}

TEST_F(LaneTransforms, AnAsynchronousSinkMustCompleteEveryPart) {
  start_with_parts({2, 0, 2});
  EXPECT_EQ(take(), (Offsets{0, 2}));
  lane_->submitted(1, std::make_shared<const LaneBatch>(batch_));
  in_flight_ = 0;
  EXPECT_EQ(lane_->completed({{}, 1, 1, 2, {}}, *window_, now_, random_).taken, 0U);
  EXPECT_EQ(commit(), 0U);
  EXPECT_EQ(lane_->completed({{}, 1, 0, 1, {}}, *window_, now_, random_).taken, 1U);
  EXPECT_EQ(commit(), 2U);
  EXPECT_EQ(lane_->completed({{}, 1, 3, 1, rejection()}, *window_, now_, random_).taken, 0U);
  lane_->buried(1);
  EXPECT_EQ(commit(), 3U);
  EXPECT_EQ(accounting(), (client::Accounting{.delivered = 1, .filtered = 1, .dead_lettered = 1}));
}

}  // namespace
}  // namespace sluice::pipeline
