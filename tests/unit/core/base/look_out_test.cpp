// SPDX-License-Identifier: Apache-2.0
#include "core/base/look_out.hpp"

#include <gtest/gtest.h>

namespace sluice {
namespace {

using std::chrono::microseconds;

TEST(Waits, SpinOnlyWhenTheEnvironmentAsks) {
  const auto spins_after_short_wait = [] {
    const ManualClock clock;
    Waits waits(clock);
    waits.begin();
    waits.end();
    waits.begin();
    return waits.pay();
  };
  ::setenv("SLUICE_SPIN_WAIT", "1", 1);
  EXPECT_TRUE(spins_after_short_wait());
  ::setenv("SLUICE_SPIN_WAIT", "0", 1);
  EXPECT_FALSE(spins_after_short_wait());
  ::unsetenv("SLUICE_SPIN_WAIT");
  EXPECT_FALSE(spins_after_short_wait());
}

TEST(Waits, PayAfterAShortOne) {
  ManualClock clock;
  Waits waits(clock, true);
  waits.begin();
  EXPECT_FALSE(waits.pay());
  clock.advance(Waits::kShort - microseconds(1));
  waits.end();
  waits.begin();
  EXPECT_TRUE(waits.pay());
  clock.advance(Waits::kShort);
  waits.end();
  waits.begin();
  EXPECT_FALSE(waits.pay());
}

TEST(Waits, DoNotPayForAWhileAfterACrowd) {
  ManualClock clock;
  Waits waits(clock, true);
  waits.begin();
  waits.end();
  waits.note(Sight::kCrowd);
  waits.begin();
  EXPECT_FALSE(waits.pay());
  clock.advance(Waits::kCrowdPause);
  waits.begin();
  EXPECT_TRUE(waits.pay());
}

TEST(LookOut, EndsWithWhatArrives) {
  ManualClock clock;
  int looks = 0;
  EXPECT_EQ(look_out([&] { return ++looks == 3; }, clock), Sight::kArrived);
  EXPECT_EQ(looks, 3);
}

TEST(LookOut, EndsWhenItIsTimeToSleep) {
  ManualClock clock;
  int looks = 0;
  const auto nothing = [&] {
    ++looks;
    clock.advance(kTurnMax);
    return false;
  };
  EXPECT_EQ(look_out(nothing, clock), Sight::kNothing);
  EXPECT_EQ(looks, Waits::kShort / kTurnMax);
}

TEST(LookOut, EndsWhenOthersNeedTheProcessor) {
  ManualClock clock;
  int looks = 0;
  const auto crowded = [&] {
    ++looks;
    clock.advance(kTurnMax + microseconds(1));
    return false;
  };
  EXPECT_EQ(look_out(crowded, clock), Sight::kCrowd);
  EXPECT_EQ(looks, 2);
}

}  // namespace
}  // namespace sluice
