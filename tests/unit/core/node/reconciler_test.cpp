// SPDX-License-Identifier: Apache-2.0
#include "core/node/partition/reconciler.hpp"

#include <gmock/gmock.h>

#include <set>
#include <string>
#include <utility>

namespace sluice::node {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;

// What should be there, what is, and a disk that takes its time to make it so.
class ReconcilerTest : public testing::Test {
 protected:
  void finish_look() {
    if (auto done = std::exchange(done_, {})) done();
  }
  void pass_interval() { std::exchange(timer_, {})(); }

  std::set<std::string> wanted_;
  std::set<std::string> there_;
  std::size_t looks_ = 0;
  Reconciler::Task done_;
  Reconciler::Task timer_;
  Reconciler reconciler_{[this](Reconciler::Task done) {
                           ++looks_;
                           done_ = [this, now = wanted_, done = std::move(done)]() mutable {
                             there_ = now;
                             done();
                           };
                         },
                         [this](std::chrono::nanoseconds delay, Reconciler::Task task) {
                           EXPECT_EQ(delay, seconds(5));
                           timer_ = std::move(task);
                         },
                         seconds(5)};
};

TEST_F(ReconcilerTest, TheNextLookMendsWhatALostNoticeLeft) {
  reconciler_.start();
  finish_look();
  wanted_ = {"a"};  // and nobody says so
  EXPECT_THAT(there_, IsEmpty());
  pass_interval();
  finish_look();
  EXPECT_THAT(there_, ElementsAre("a"));
  wanted_ = {"b"};
  pass_interval();
  finish_look();
  EXPECT_THAT(there_, ElementsAre("b"));
}

TEST_F(ReconcilerTest, WhatChangesDuringALookHasOneOfItsOwn) {
  wanted_ = {"a"};
  reconciler_.notice();
  wanted_ = {"a", "b"};
  reconciler_.notice();
  wanted_ = {"c"};
  reconciler_.notice();
  std::set<std::string> seen;
  reconciler_.when_in_step([&] { seen = there_; });
  EXPECT_EQ(looks_, 1U);
  finish_look();
  EXPECT_THAT(there_, ElementsAre("a"));
  EXPECT_THAT(seen, IsEmpty());
  finish_look();
  EXPECT_THAT(seen, ElementsAre("c"));
  EXPECT_EQ(looks_, 2U);
}

TEST_F(ReconcilerTest, WhoWaitsIsToldWhenNothingIsLeftToLookAt) {
  reconciler_.notice();
  int told = 0;
  reconciler_.when_in_step([&] { ++told; });
  reconciler_.notice();
  finish_look();
  EXPECT_EQ(told, 0) << "what changed meanwhile is not carried out";
  finish_look();
  EXPECT_EQ(told, 1);
  reconciler_.when_in_step([&] { ++told; });
  EXPECT_EQ(told, 2);
}

}  // namespace
}  // namespace sluice::node
