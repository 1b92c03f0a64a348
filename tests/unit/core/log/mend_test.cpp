// SPDX-License-Identifier: Apache-2.0
#include "core/log/repair/mend.hpp"

#include <gmock/gmock.h>

#include "core/log/format/frontier.hpp"
#include "tests/unit/core/entry/in_place_of.hpp"
#include "tests/unit/core/log/log_fixture.hpp"

namespace sluice::test {
namespace {

using Entries = std::vector<entry::SharedEntry>;

// Segments of six entries each: 1, 7, 13 are sealed, 19 is active. Another replica has the same entries.
class Mend : public LogFixture {
 protected:
  void SetUp() override {
    must_open(small());
    fill(20);
    sound_ = segment(7);
  }

  log::ScrubPlace damage_in(std::uint64_t first_op) {
    std::optional<Result<log::ScrubStep>> found;
    log_->scrub({.segment = Op{first_op}, .position = 0, .before = {}}, 1u << 20,
                [&](Result<log::ScrubStep> step) { found = std::move(step); });
    queue_.run_all();
    EXPECT_TRUE(found && found->has_value() && (*found)->damage);
    return (*found)->next;
  }
  bool is_sound(std::uint64_t first_op) {
    std::optional<Result<log::ScrubStep>> found;
    log_->scrub({.segment = Op{first_op}, .position = 0, .before = {}}, 1u << 20,
                [&](Result<log::ScrubStep> step) { found = std::move(step); });
    queue_.run_all();
    return found && found->has_value() && !(*found)->damage;
  }
  // As the other replica has them.
  static Entries copies(const ByteVector& of, std::uint64_t first_op, std::uint64_t op, std::uint64_t count) {
    Entries out;
    for (std::uint64_t i = 0; i < count; ++i) {
      const auto at = static_cast<std::ptrdiff_t>(position_of(op - first_op + i));
      const auto bytes = std::make_shared<const ByteVector>(of.begin() + at, of.begin() + at + kFilledBytes);
      out.push_back({*entry::EntryView::verify(*bytes), bytes});
    }
    return out;
  }
  std::string mend(const log::ScrubPlace& at, Entries entries) {
    std::optional<Result<bool>> outcome;
    log_->mend(at, std::move(entries), [&](Result<bool> done) { outcome = std::move(done); });
    queue_.run_all();
    if (!outcome) return "no answer";
    if (!*outcome) return std::string(outcome->error().code());
    return **outcome ? "mended" : "more";
  }
  void damage(std::uint64_t first_op, std::size_t position) { segment(first_op)[position] ^= std::byte{1}; }

  ByteVector sound_;
};

TEST_F(Mend, PutsTheSameBytesInTheirPlace) {
  damage(7, position_of(2) + 250);
  const log::ScrubPlace at = damage_in(7);
  ASSERT_EQ(at.position, position_of(2));
  const std::uint64_t syncs = storage_.syncs;
  EXPECT_EQ(mend(at, copies(sound_, 7, 9, 1)), "mended");
  EXPECT_EQ(segment(7), sound_);
  EXPECT_GT(storage_.syncs, syncs);
  EXPECT_TRUE(is_sound(7));
}

TEST_F(Mend, NeedsEveryEntryUpToOneThatNamesTheOneBeforeIt) {
  // Two whole headers are gone, and so is a body behind them.
  damage(7, position_of(2) + 20);
  damage(7, position_of(3) + 20);
  damage(7, position_of(4) + 250);
  const log::ScrubPlace at = damage_in(7);
  EXPECT_EQ(mend(at, {}), "more");
  EXPECT_EQ(mend(at, copies(sound_, 7, 9, 1)), "more");
  EXPECT_NE(segment(7), sound_);
  EXPECT_EQ(mend(at, copies(sound_, 7, 9, 2)), "mended") << "a whole header names its parent";
  const log::ScrubPlace next = damage_in(7);
  EXPECT_EQ(next.position, position_of(4));
  EXPECT_EQ(mend(next, copies(sound_, 7, 11, 1)), "mended");
  EXPECT_EQ(segment(7), sound_);
}

TEST_F(Mend, GoesUpToTheEndThatTheSealNames) {
  damage(7, position_of(5));
  const log::ScrubPlace at = damage_in(7);
  EXPECT_EQ(mend(at, copies(sound_, 7, 12, 1)), "mended");
  EXPECT_EQ(segment(7), sound_);
}

TEST_F(Mend, TakesNoOtherEntryThanTheOneThatWasThere) {
  // One that follows op 8 as well as op 9 does, and has its size.
  const entry::SharedEntry other = in_place_of(copies(sound_, 7, 9, 1).front().header(), batch_of(2, "y"));
  ASSERT_EQ(other.header().stored_bytes(), kFilledBytes);
  damage(7, position_of(2) + 250);
  const ByteVector damaged = segment(7);
  const log::ScrubPlace at = damage_in(7);
  EXPECT_EQ(mend(at, {other}), "log.unknown_entry") << "op 10 does not name it";
  EXPECT_EQ(mend(at, copies(sound_, 7, 10, 1)), "log.unknown_entry") << "it does not follow op 8";
  EXPECT_EQ(mend(at, copies(sound_, 7, 9, 1)), "mended");
  segment(7) = damaged;
  damage(7, position_of(5));
  auto beyond = copies(sound_, 7, 9, 4);
  const auto more = copies(segment(13), 13, 13, 1);
  beyond.insert(beyond.end(), more.begin(), more.end());
  EXPECT_EQ(mend(at, std::move(beyond)), "log.unknown_entry") << "the seal names op 12";
}

TEST_F(Mend, AHeaderPageNeedsNobody) {
  for (const std::size_t position : {std::size_t{40}, std::size_t{600}, std::size_t{1100}, std::size_t{4000}}) {
    damage(7, position);
    const log::ScrubPlace at = damage_in(7);
    EXPECT_EQ(at.position, 0U);
    EXPECT_EQ(mend(at, {}), "mended");
    EXPECT_EQ(segment(7), sound_);
  }
}

TEST_F(Mend, GivesAFileItsSizeBack) {
  segment(7).resize(sound_.size() + 100);
  EXPECT_EQ(mend(damage_in(7), {}), "mended");
  EXPECT_EQ(segment(7), sound_);
  segment(7).resize(position_of(4) + 7);
  EXPECT_EQ(mend(damage_in(7), {}), "mended");
  const log::ScrubPlace at = damage_in(7);
  EXPECT_EQ(at.position, position_of(4)) << "its entries are missing still";
  EXPECT_EQ(mend(at, copies(sound_, 7, 11, 2)), "mended");
  EXPECT_EQ(segment(7), sound_);
}

TEST_F(Mend, LeavesTheActiveSegmentAlone) {
  const ByteVector before = segment(19);
  EXPECT_EQ(mend({.segment = Op{19}, .position = 0, .before = {}}, {}), "mended") << "there is nothing to do";
  EXPECT_EQ(segment(19), before);
}

TEST_F(Mend, AWriteThatFailsEndsNothing) {
  damage(7, position_of(2) + 250);
  const log::ScrubPlace at = damage_in(7);
  for (const Change change : {Change::kWrite, Change::kSync}) {
    storage_.fault = MemoryStorage::Fault{change, 1, EIO};
    EXPECT_EQ(mend(at, copies(sound_, 7, 9, 1)), "base.io");
  }
  EXPECT_FALSE(log_->fenced());
  EXPECT_EQ(mend(at, copies(sound_, 7, 9, 1)), "mended");
  EXPECT_EQ(segment(7), sound_);
}

TEST_F(Mend, ReadsGetTheDamageUntilItIsGone) {
  auto cold = small();
  cold.hot_bytes = 0;
  must_open(cold);
  damage(7, position_of(2) + 250);
  const log::ScrubPlace at = damage_in(7);
  std::optional<Result<bool>> mended;
  log_->mend(at, copies(sound_, 7, 9, 1), [&](Result<bool> done) { mended = std::move(done); });
  std::optional<Result<log::ReadResult>> outcome;
  // Half of it is written.
  storage_.fault = MemoryStorage::Fault{Change::kWrite, 1, EIO};
  queue_.run_all();
  ASSERT_TRUE(mended && !mended->has_value());
  const auto found = read(Offset{16}, kFilledBytes);
  ASSERT_FALSE(found.has_value());
  EXPECT_EQ(log::segment_of_damage(found.error()), Op{7});
  EXPECT_EQ(mend(at, copies(sound_, 7, 9, 1)), "mended");
  EXPECT_EQ(read(Offset{16}, kFilledBytes)->entries.size(), 1U);
}

TEST(SegmentOfDamage, IsNamedByErrorsOfReadsAndScrubsOnly) {
  const Error damage = Error(log::Errc::kScrubDamage, "").with("segment", "/data/groups/7-3/00000000000000000019.log");
  EXPECT_EQ(log::segment_of_damage(damage), Op{19});
  EXPECT_EQ(log::segment_of_damage(Error(log::Errc::kDamagedEntry, "")), std::nullopt);
  EXPECT_EQ(log::segment_of_damage(Error(log::Errc::kFenced, "").with("segment", "00000000000000000019.log")), std::nullopt);
}

}  // namespace
}  // namespace sluice::test
