// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/status_board.hpp"

#include <gtest/gtest.h>

namespace sluice::pipeline {
namespace {

class StatusBoardTest : public testing::Test {
 protected:
  ManualClock clock_;
  StatusBoard board_{config::ConnectorConfig{}, clock_};
};

TEST_F(StatusBoardTest, AStateDatesFromWhenItWasEntered) {
  board_.enter(StateTracker::Phase::kRunning);
  clock_.advance(std::chrono::minutes(1));
  const TimestampUs failed_at = clock_.wall();
  board_.retrying({}, std::chrono::hours(1));
  clock_.advance(std::chrono::minutes(10));
  EXPECT_EQ(board_.snapshot().state, State::kRetrying);
  EXPECT_EQ(board_.snapshot().since, failed_at);
  EXPECT_EQ(board_.snapshot().connect_attempts, 0U);
}

TEST(StatusBoard, TheStartOfAStateIsTheSameAtEveryLook) {
  StatusBoard board(config::ConnectorConfig{}, system_clock());
  board.enter(StateTracker::Phase::kRunning);
  const TimestampUs since = board.snapshot().since;
  for (int look = 0; look < 1000; ++look) ASSERT_EQ(board.snapshot().since, since);
}

TEST_F(StatusBoardTest, ConnectAttemptsAreCountedFromTheStartOfConnecting) {
  const TimestampUs began = clock_.wall();
  board_.enter(StateTracker::Phase::kConnecting);
  for (int attempt = 0; attempt < 3; ++attempt) {
    clock_.advance(std::chrono::seconds(2));
    board_.retrying({}, std::chrono::seconds(2));
  }
  const ConnectorStatus status = board_.snapshot();
  EXPECT_EQ(status.connect_attempts, 3U);
  EXPECT_EQ(status.since, began);
  EXPECT_EQ(status.next_retry_at, clock_.wall() + 2'000'000);
}

TEST_F(StatusBoardTest, OnlyDeliveryIsASuccess) {
  board_.progressed(/*delivered=*/false);
  EXPECT_FALSE(board_.snapshot().last_success_at);
  board_.progressed(/*delivered=*/true);
  EXPECT_EQ(board_.snapshot().last_success_at, clock_.wall());
}

}  // namespace
}  // namespace sluice::pipeline
