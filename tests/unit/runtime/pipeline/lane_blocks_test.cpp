// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/core/entry/random_mixed_blocks.hpp"
#include "tests/unit/runtime/pipeline/lane_fixture.hpp"

namespace sluice::pipeline {
namespace {

class LaneBlocksTest : public LaneTest {
 protected:
  LaneBlocksTest() { options_.takes_blocks = true; }

  void add_block(std::uint32_t rows, bool is_mixed = false) {
    const entry::AnyRandomBlock& made = made_.emplace_back(dice_, rows, is_mixed);
    const auto stored = std::make_shared<entry::StoredBlock>(entry::StoredBlock{made.first_id, made.parsed()});
    const Offset from = lane_->read_next();
    for (std::uint32_t row = 0; row < rows; ++row) expected_[from + row] = made.records[row];
    add(std::make_shared<client::ReadResult>(
        client::ReadResult{.next = from + rows, .blocks = {{.stored = stored, .offset = from, .rows = rows}}}));
  }
  // The offsets [first, end) of the next batch, which must consist of blocks.
  Offsets take_blocks() {
    if (!take().empty() || batch_.blocks.empty()) return {};
    return {batch_.blocks.front().offset.value(), batch_.blocks.back().next_offset().value()};
  }
  void decline(std::uint64_t accepted_next, std::uint32_t rows) {
    const plugin::WriteReport report{Offset(accepted_next), Offset(accepted_next), {}, {}, {}, rows};
    EXPECT_FALSE(lane_->wrote(batch_, report, *window_, now_, random_).stop);
    expect_identity();
  }

  SeededRandom dice_ = entry::block_test_random();
  std::deque<entry::AnyRandomBlock> made_;
  std::map<Offset, std::string> expected_;
};

TEST_F(LaneBlocksTest, ASinkResumesInsideABlockAndGetsDeclinedRowsAsRecords) {
  start(0, 7);
  add_block(10);
  add_block(10);
  ASSERT_EQ(take_blocks(), (Offsets{7, 20}));
  EXPECT_EQ(batch_.blocks.front().first_row, 7U);
  decline(9, 3);
  ASSERT_EQ(take(), (Offsets{9, 10, 11}));
  answer(12);
  ASSERT_EQ(take_blocks(), (Offsets{12, 20}));
  decline(12, 0);
  ASSERT_EQ(take(), (Offsets{12}));
  answer(13);
  ASSERT_EQ(take_blocks(), (Offsets{13, 20}));
  EXPECT_EQ(answer(18, {}, {}, outcome(OutcomeClass::kAmbiguous, Scope::kConnector)).ambiguous, 2U);
  ASSERT_EQ(take(), (Offsets{18, 19}));
  answer(20);
  EXPECT_EQ(commit(), 20U);
  EXPECT_EQ(accounting().delivered, 20U);
}

TEST_F(LaneBlocksTest, RowsThatWereRolledBackAreReadAgain) {
  options_.own_positions = true;
  start();
  for (int i = 0; i < 3; ++i) add_block(300);
  ASSERT_EQ(take_blocks(), (Offsets{0, 900}));
  answer(600, {}, 300);
  ASSERT_TRUE(lane_->rewind());
  expect_identity();
  EXPECT_EQ(lane_->read_next(), Offset(300));
  EXPECT_EQ(lane_->queued_bytes(), 0U);
  lane_->flushed();
  EXPECT_EQ(commit(), 300U);
  add_block(600);
  ASSERT_EQ(take_blocks(), (Offsets{300, 900}));
  answer(900);
  EXPECT_EQ(commit(), 900U);
  EXPECT_EQ(accounting().delivered, 900U);
}

TEST_F(LaneBlocksTest, ARollbackCannotPassADeadLetter) {
  options_.own_positions = true;
  start();
  add(read(0, 3));
  ASSERT_EQ(take(), (Offsets{0, 1, 2}));
  answer(2, {{2, outcome(OutcomeClass::kPermanent)}}, 0);
  EXPECT_FALSE(lane_->rewind());
  lane_->buried(1);
  EXPECT_FALSE(lane_->rewind());
  EXPECT_EQ(lane_->read_next(), Offset(3));
}

TEST_F(LaneBlocksTest, UncountedRowsNeedNoFlush) {
  options_.batching.records_max = 300;
  options_.batching.unacked_records_max = 300;
  for (const bool counts : {true, false}) {
    options_.counts_accepted_rows = counts;
    start();
    add_block(300);
    ASSERT_EQ(take_blocks(), (Offsets{0, 300}));
    answer(300, {}, 0);
    EXPECT_EQ(lane_->must_flush(), counts);
  }
}

TEST_F(LaneBlocksTest, MixedBlocksFillOneBatchOfRecordsUnlessTheSinkTakesThem) {
  options_.batching.records_max = 100;
  start(0, 0);
  add_block(20, /*is_mixed=*/true);
  add(read(20, 22));
  add_block(20, /*is_mixed=*/true);
  EXPECT_EQ(take(100).size(), 42U);
}

TEST_F(LaneBlocksTest, EveryRowIsDeliveredOrDeadLetteredOnceAndInOrder) {
  for (int round = 0; round < 100; ++round) {
    options_.takes_blocks = dice_.below(4) != 0;
    options_.takes_mixed_blocks = dice_.below(2) == 0;
    options_.batching.records_max = static_cast<std::uint32_t>(1 + dice_.below(100));
    options_.batching.bytes_max = 1ULL << (6 + dice_.below(12));
    window_.emplace(1.0);
    expected_.clear();
    std::uint64_t next = reported_ = dice_.below(30);
    start(0, next);
    for (int i = 0; i < 6; ++i) {
      add_block(static_cast<std::uint32_t>(5 + dice_.below(30)), dice_.below(2) == 0);
      if (dice_.below(3) == 0) add(read(lane_->read_next().value(), lane_->read_next().value() + 2));
    }
    std::uint64_t dead_letters = 0;
    while (next < lane_->read_next().value()) {
      const std::uint64_t allowed = 1 + dice_.below(100);
      const Offsets offsets = take(allowed);
      ASSERT_NE(offsets.empty(), batch_.blocks.empty());
      ASSERT_TRUE(options_.takes_blocks || batch_.blocks.empty());
      for (const client::LogBlock& block : batch_.blocks)
        ASSERT_EQ(block.stored->block.is_mixed(), options_.takes_mixed_blocks && batch_.blocks.front().stored->block.is_mixed());
      ASSERT_EQ(offsets.empty() ? batch_.blocks.front().offset.value() : offsets.front(), next);
      const std::uint64_t count = offsets.empty() ? batch_.blocks.back().next_offset().value() - next : offsets.size();
      ASSERT_LE(count, std::min<std::uint64_t>(allowed, options_.batching.records_max));
      for (const LaneBatch::Item& item : batch_.items) {
        ASSERT_TRUE(!expected_.contains(item.record->offset) || entry::record_text(item.record->record) == expected_[item.record->offset]);
      }
      const std::uint64_t taken = dice_.below(2) == 0 ? count : dice_.below(count);
      next += taken;
      if (offsets.empty()) {
        decline(next, static_cast<std::uint32_t>(dice_.below(50)));
      } else if (taken == count) {
        answer(next);
      } else {
        answer(next, {{static_cast<std::uint32_t>(taken), outcome(OutcomeClass::kPermanent)}});
        ASSERT_EQ(lane_->doomed().at(0).record->offset, Offset(next++));
        lane_->buried(1);
        ++dead_letters;
      }
    }
    EXPECT_EQ(commit(), next);
    EXPECT_EQ(accounting().delivered, next - dead_letters);
    EXPECT_EQ(lane_->queued_bytes(), 0U);
  }
}

}  // namespace
}  // namespace sluice::pipeline
