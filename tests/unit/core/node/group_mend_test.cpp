// SPDX-License-Identifier: Apache-2.0
// Damage in the log of a replica, and the copies of others.
#include "core/log/errc.hpp"
#include "core/node/replication/segment_repair.hpp"
#include "tests/unit/core/entry/in_place_of.hpp"
#include "tests/unit/core/node/peers_fixture.hpp"

namespace sluice::node {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::IsEmpty;

// Ops 1 to 3 are in a sealed segment, 4 in the next one, 5 in the active one. The checkpoint is at op 5.
class GroupMendTest : public GroupPeersTest {
 protected:
  void SetUp() override {
    start(0);
    for (const std::string& payload : sealed_) propose(payload);
    for (const char* payload : {"four", "five"}) {
      acknowledge_all();
      host_->propose_with_roll(batch_of(payload), true, [](const Result<Proposed>&) {});
      queue_.run_all();
    }
    acknowledge_all();
    queue_.run_all();
    host_->request_checkpoint();
    queue_.run_all();
    ASSERT_EQ(host_->log().checkpoint_op(), Op(sealed_.size() + 2));
    host_->log().read_ops(Op(1), Op(sealed_.size()), 2 * kMendedBytesMax, [this](auto found) { copies_ = *found; });
    queue_.run_all();
    ASSERT_EQ(copies_.size(), sealed_.size());
    sound_ = segment();
    links_.sent.clear();
  }

  ByteVector& segment(std::uint64_t first_op = 1) { return storage_.bytes(options().directory + "/" + log::segment_name(Op(first_op))); }
  void damage(std::uint64_t op) { segment()[position_of(op) + entry::kEntryHeaderBytes + 5] ^= std::byte{1}; }
  std::size_t position_of(std::uint64_t op) { return log::kSegmentPageBytes + (op - 1) * copies_.front().header().stored_bytes(); }
  // Op 7 is in the place of op 1 too: whole, and none of those that belong there.
  void lead_a_write_astray() {
    for (const char* payload : {"six", "ten"}) propose(payload);
    queue_.run_all();
    const auto from = segment(5).begin() + static_cast<std::ptrdiff_t>(position_of(3));
    std::copy_n(from, copies_.front().header().stored_bytes(), segment().begin() + static_cast<std::ptrdiff_t>(position_of(1)));
  }
  // What a reader is told, and tells the host.
  void read_damage(std::uint64_t op) {
    host_->log().read_ops(Op(op), Op(op), 1, [this](const auto& found) {
      ASSERT_FALSE(found.has_value());
      host_->mend(found.error());
    });
    queue_.run_all();
  }
  void pass_and_work(milliseconds time) {
    pass(time);
    queue_.run_all();
  }
  // The ops that each question was for, and whom it went to.
  [[nodiscard]] std::vector<std::string> questions() {
    std::vector<std::string> out;
    for (const auto& sent : links_.sent) {
      if (const auto* ask = std::get_if<vsr::RequestEntries>(&sent.message.body))
        out.push_back(fmt::format("{} to {} of {}", ask->first, ask->last, sent.to));
    }
    links_.sent.clear();
    return out;
  }
  void answer(std::uint8_t from, const entry::SharedEntry& copy) {
    hear(from, vsr::RepairEntry{vsr::header_of(copy.header()), Op(5)}, copy.view.bytes(), host_->view());
    queue_.run_all();
  }

  std::vector<std::string> sealed_{"one", "two", "three"};
  std::vector<entry::SharedEntry> copies_;
  ByteVector sound_;
};

// The sealed segment has two entries more.
class LongerMendTest : public GroupMendTest {
 protected:
  LongerMendTest() { sealed_.insert(sealed_.end(), {"more", "last"}); }
};

// Its entries are more together than may be in memory.
class LargeMendTest : public GroupMendTest {
 protected:
  LargeMendTest() {
    sealed_.assign(9, std::string(entry::kRecordBytesMax - 1000, 'x'));
    options_.segment_bytes = 2 * kMendedBytesMax;
  }
};

TEST_F(GroupMendTest, GetsWhatIsDamagedFromTheOthers) {
  damage(2);
  read_damage(2);
  pass_and_work(milliseconds(50));
  EXPECT_THAT(questions(), ElementsAre("2 to 2 of 1"));
  answer(1, copies_[2]);
  EXPECT_NE(segment(), sound_) << "nobody asked for that one";
  answer(1, copies_[1]);
  EXPECT_EQ(segment(), sound_);
  EXPECT_THAT(machine_.mended, ElementsAre(Op(1)));
  EXPECT_THAT(machine_.warnings, IsEmpty());
  pass_and_work(milliseconds(500));
  EXPECT_THAT(questions(), IsEmpty());
}

TEST_F(GroupMendTest, AsksOneAfterTheOtherUntilOneAnswers) {
  damage(2);
  read_damage(2);
  for (int i = 0; i < 7; ++i) pass_and_work(milliseconds(50));
  EXPECT_THAT(questions(), ElementsAre("2 to 2 of 1", "2 to 2 of 2", "2 to 2 of 1", "2 to 2 of 2"));
  answer(2, copies_[1]);
  EXPECT_EQ(segment(), sound_);
}

TEST_F(GroupMendTest, WhatNobodyHasKeepsNothingElseWaiting) {
  damage(2);
  read_damage(2);
  segment(4)[log::kSegmentPageBytes + 3] ^= std::byte{1};
  read_damage(4);
  for (int i = 0; i < 25; ++i) pass_and_work(milliseconds(100));
  EXPECT_THAT(questions(), testing::Contains("4 to 4 of 1"));
  for (int i = 0; i < 25; ++i) pass_and_work(milliseconds(100));
  EXPECT_THAT(questions(), testing::Contains("2 to 2 of 1")) << "nor is it forgotten";
  answer(1, copies_[1]);
  EXPECT_EQ(segment(), sound_);
}

TEST_F(GroupMendTest, WhatNobodyHasIsAskedForLessAndLess) {
  damage(2);
  read_damage(2);
  const auto asked_in = [this](int seconds) {
    for (int i = 0; i < 10 * seconds; ++i) pass_and_work(milliseconds(100));
    return questions().size();
  };
  EXPECT_EQ(asked_in(3), kUnansweredMax);
  const std::uint64_t looked_at = storage_.forgotten_bytes;
  (void)asked_in(300);
  EXPECT_THAT(asked_in(124), testing::AllOf(testing::Ge(kUnansweredMax), testing::Le(2 * kUnansweredMax)));
  EXPECT_EQ(storage_.forgotten_bytes, looked_at) << "where the damage is, is known";
  EXPECT_EQ(machine_.warnings.size(), 1U);
  while (questions().empty()) pass_and_work(milliseconds(100));
  answer(1, copies_[1]);
  EXPECT_EQ(segment(), sound_);
}

TEST_F(GroupMendTest, AsksForMoreWhereMoreIsDamaged) {
  for (const std::uint64_t op : {1U, 2U, 3U}) segment()[position_of(op) + 3] ^= std::byte{1};
  read_damage(1);
  pass_and_work(milliseconds(50));
  answer(1, copies_[0]);
  answer(2, copies_[1]);
  EXPECT_NE(segment(), sound_);
  answer(1, copies_[2]);
  EXPECT_THAT(questions(), ElementsAre("1 to 1 of 1", "2 to 2 of 2", "3 to 3 of 1"));
  EXPECT_EQ(segment(), sound_);
}

// The rest of it may be lost, or not be needed.
TEST_F(LongerMendTest, PutsWhatHasComeBeforeItAsksForMore) {
  for (const std::uint64_t op : {1U, 2U, 3U}) segment()[position_of(op) + 3] ^= std::byte{1};
  read_damage(1);
  pass_and_work(milliseconds(50));
  answer(1, copies_[0]);
  answer(2, copies_[1]);
  EXPECT_THAT(questions(), ElementsAre("1 to 1 of 1", "2 to 2 of 2", "3 to 4 of 1"));
  answer(1, copies_[2]);
  pass_and_work(milliseconds(100));
  EXPECT_EQ(segment(), sound_);
  EXPECT_THAT(questions(), IsEmpty());
}

TEST_F(LargeMendTest, GivesUpBeforeItsCopiesFillTheMemory) {
  for (std::uint64_t op = 1; op <= copies_.size(); ++op) segment()[position_of(op) + 3] ^= std::byte{1};
  read_damage(1);
  pass_and_work(milliseconds(50));
  for (std::size_t i = 0; i + 1 < copies_.size(); ++i) answer(1, copies_[i]);
  EXPECT_THAT(machine_.warnings, IsEmpty());
  answer(1, copies_.back());
  EXPECT_EQ(machine_.warnings.size(), 1U);
  EXPECT_TRUE(segment() != sound_);
}

// As a replica may have it whose log was not compared yet.
TEST_F(GroupMendTest, TakesNoOtherEntryForTheOneThatWasThere) {
  damage(2);
  const ByteVector damaged = segment();
  const entry::SharedEntry other = test::in_place_of(copies_[1].header(), batch_of("owt"));
  read_damage(2);
  for (int i = 0; i < 30; ++i) {
    pass_and_work(milliseconds(100));
    answer(1, other);
  }
  EXPECT_EQ(segment(), damaged);
  ASSERT_EQ(machine_.warnings.size(), 1U) << "it has given up";
  EXPECT_TRUE(machine_.warnings[0].is(log::Errc::kUnknownEntry));
  read_damage(2);
  pass_and_work(milliseconds(100));
  answer(1, copies_[1]);
  EXPECT_EQ(segment(), sound_) << "until the damage is met again";
}

TEST_F(GroupMendTest, FindsDamageWhenAnotherReplicaNeedsTheEntry) {
  damage(3);
  hear(2, vsr::RequestEntries{.first = Op(3), .last = Op(3)}, {}, host_->view());
  queue_.run_all();
  EXPECT_EQ(links_.count<vsr::RepairEntry>(), 0U);
  links_.sent.clear();
  pass_and_work(milliseconds(50));
  EXPECT_THAT(questions(), ElementsAre("3 to 3 of 1"));
  answer(1, copies_[2]);
  hear(2, vsr::RequestEntries{.first = Op(3), .last = Op(3)}, {}, host_->view());
  queue_.run_all();
  EXPECT_EQ(links_.count<vsr::RepairEntry>(), 1U);
}

TEST_F(GroupMendTest, ADeviceThatKeepsNothingIsGivenUp) {
  damage(2);
  read_damage(2);
  pass_and_work(milliseconds(50));
  hear(1, vsr::RepairEntry{vsr::header_of(copies_[1].header()), Op(5)}, copies_[1].view.bytes(), host_->view());
  queue_.run_one();  // it is written,
  damage(2);         // and damaged again
  queue_.run_all();
  ASSERT_EQ(machine_.warnings.size(), 1U);
  EXPECT_TRUE(machine_.warnings[0].is(log::Errc::kScrubDamage));
  pass_and_work(milliseconds(500));
  EXPECT_THAT(machine_.mended, IsEmpty());
}

TEST_F(GroupMendTest, AStartGoesOnWithDamageThatItCanDoWithout) {
  damage(2);
  ASSERT_NO_FATAL_FAILURE(start(0));
  EXPECT_EQ(host_->replica().status(), vsr::Status::kRecovering);
  EXPECT_EQ(host_->log().head().op, Op(5));
  links_.sent.clear();
  pass_and_work(milliseconds(50));
  EXPECT_THAT(questions(), ElementsAre("2 to 2 of 1"));
  answer(1, copies_[1]);
  EXPECT_EQ(segment(), sound_);
}

TEST_F(GroupMendTest, AStartGoesOnWithASectorThatTheDeviceCannotRead) {
  storage_.lost_byte = {options().directory + "/" + log::segment_name(Op(1)), position_of(2) + 9};
  ASSERT_NO_FATAL_FAILURE(start(0));
  EXPECT_EQ(host_->replica().status(), vsr::Status::kRecovering);
  links_.sent.clear();
  pass_and_work(milliseconds(50));
  EXPECT_THAT(questions(), ElementsAre("2 to 2 of 1"));
  answer(1, copies_[1]);
  EXPECT_FALSE(storage_.lost_byte.has_value());
  EXPECT_THAT(machine_.mended, ElementsAre(Op(1)));
}

TEST_F(GroupMendTest, AStartTakesNoNewerEntryFromThePlaceOfAnOldOne) {
  lead_a_write_astray();
  ASSERT_NO_FATAL_FAILURE(start(0));
  queue_.run_all();
  EXPECT_EQ(host_->replica().head().op, Op(7));
  EXPECT_THAT(machine_.fenced, IsEmpty());
  pass_and_work(milliseconds(50));
  answer(1, copies_[0]);
  EXPECT_EQ(segment(), sound_);
}

TEST_F(GroupMendTest, AStartTakesNoNewerEntryFromBeforeDamage) {
  lead_a_write_astray();
  segment()[position_of(2) + 3] ^= std::byte{1};
  ASSERT_NO_FATAL_FAILURE(start(0));
  queue_.run_all();
  EXPECT_THAT(machine_.fenced, IsEmpty());
  pass_and_work(milliseconds(50));
  answer(1, copies_[0]);
  answer(2, copies_[1]);
  EXPECT_EQ(segment(), sound_);
}

// The state machine would have to read it.
TEST_F(GroupMendTest, AStartGivesUpALogThatIsDamagedBehindItsCheckpoint) {
  host_.reset();
  ASSERT_TRUE(storage_.make_directories("/data/groups").has_value());
  storage_.erase(options().directory + "/checkpoint");
  damage(2);
  options_.verify_sealed = false;
  ASSERT_NO_FATAL_FAILURE(start(0));
  EXPECT_EQ(host_->replica().status(), vsr::Status::kAmnesiac);
}

// Others may count on it when they decide on the log of a view.
TEST_F(GroupPeersTest, WhatIsNotCommittedIsSentWhateverHasBecomeOfTheDisk) {
  start_with_an_entry();
  storage_.bytes(options().directory + "/" + log::segment_name(Op(1)))[log::kSegmentPageBytes + 200] ^= std::byte{1};
  hear(2, vsr::RequestEntries{.first = Op(1), .last = Op(1)});
  queue_.run_all();
  EXPECT_EQ(links_.count<vsr::RepairEntry>(), 1U);
}

}  // namespace
}  // namespace sluice::node
