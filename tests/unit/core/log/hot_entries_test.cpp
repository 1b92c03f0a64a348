// SPDX-License-Identifier: Apache-2.0
// The newest entries of a log are in memory only for a while.
#include <deque>

#include "tests/unit/core/log/log_fixture.hpp"

namespace sluice::test {
namespace {

class HotEntries : public LogFixture {
 protected:
  void SetUp() override {
    auto with = options();
    with.hot_span = std::chrono::seconds(10);
    with.after = [this](std::chrono::nanoseconds delay, std::move_only_function<void()> task) {
      if (delay == std::chrono::seconds(10)) timers_.push_back(std::move(task));
    };
    must_open(with);
  }
  void pass_span() {
    ASSERT_EQ(timers_.size(), 1U);
    auto task = std::move(timers_.front());
    timers_.pop_front();
    task();
  }
  // A read from the disk completes only when the queue runs.
  bool is_in_memory(std::uint64_t offset) {
    bool has_read = false;
    log_->read({Offset(offset), log_->acknowledged_op(), 1, std::nullopt},
               [&](const Result<log::ReadResult>& result) { has_read = result && result->entries.size() == 1; });
    const bool has_read_at_once = has_read;
    queue_.run_all();
    EXPECT_TRUE(has_read);
    return has_read_at_once;
  }

  std::deque<std::move_only_function<void()>> timers_;
};

TEST_F(HotEntries, LeaveMemoryInTurnAndAnIdleLogHasNoTimer) {
  must_append(batch_of(1, "a"));
  must_append(batch_of(1, "b"));
  EXPECT_TRUE(is_in_memory(0));
  pass_span();
  EXPECT_FALSE(is_in_memory(0));
  EXPECT_TRUE(is_in_memory(1));
  pass_span();
  EXPECT_FALSE(is_in_memory(1));
  EXPECT_TRUE(timers_.empty());

  must_append(batch_of(1, "c"));
  EXPECT_TRUE(is_in_memory(2));
  EXPECT_EQ(timers_.size(), 1U);
}

}  // namespace
}  // namespace sluice::test
