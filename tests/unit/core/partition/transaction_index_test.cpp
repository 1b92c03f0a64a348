// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/entry/batch.hpp"
#include "core/partition/errc.hpp"
#include "core/partition/partition_state.hpp"

namespace sluice::partition {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

AbortedRange aborted_range(std::int64_t producer_id, std::uint64_t from, std::uint64_t to) {
  return {producer_id, {Offset(from), Offset(to)}};
}

class TransactionIndexTest : public ::testing::Test {
 protected:
  Result<void> apply(entry::EntryDraft draft) {
    entry::EntryStamp stamp{};
    stamp.op = state.last_op().next();
    stamp.base_offset = state.next_offset();
    stamp.timestamp = now;
    return state.apply(std::move(draft).stamp(stamp).view);
  }
  Result<void> apply(Bytes body, entry::EntryKind kind = entry::EntryKind::kPartitionOp) {
    return apply(entry::EntryDraft::operation(kind, body).value());
  }
  void begin(TransactionRef ref) { apply(encode(PartitionOp(BeginTransaction{ref, "id"}))).value(); }
  void end(TransactionRef ref, bool commits) {
    apply(encode(PartitionOp(EndTransaction{ref, commits})), entry::EntryKind::kTransactionEnd).value();
  }
  // Appends one record.
  void produce(std::int64_t producer_id) {
    entry::BatchBuilder batch;
    batch.add(RecordView{}).value();
    entry::EntryDraft draft = std::move(batch).finish(std::nullopt).value();
    draft.set_producer({.id = producer_id, .is_transactional = true});
    apply(std::move(draft)).value();
  }
  void abort_one_record(TransactionRef ref) {
    begin(ref);
    produce(ref.producer_id);
    end(ref, false);
  }
  [[nodiscard]] std::string refusal(std::int64_t producer_id, std::int16_t epoch, bool is_transactional = true) const {
    const Result<void> admitted = state.transactions().check({producer_id, epoch, 0, is_transactional});
    return admitted ? "" : std::string(admitted.error().code());
  }
  [[nodiscard]] std::vector<AbortedRange> aborted() const {
    const auto recent = state.transactions().aborted().recent();
    return {recent.begin(), recent.end()};
  }

  PartitionState state;
  TimestampUs now{};
};

OffsetRange offsets(std::uint64_t from, std::uint64_t to) {
  return {Offset(from), Offset(to)};
}

TEST_F(TransactionIndexTest, MarkersAndAbortedRecordsAreNoRecordsAfterATrimOrACheckpoint) {
  begin({0, 0, 1});
  begin({2, 0, 1});
  for (const std::int64_t producer_id : {0, 2, 0, 0}) produce(producer_id);
  EXPECT_THAT(state.offsets_without_records(), IsEmpty());
  state = PartitionState::decode_checkpoint(state.encode_checkpoint()).value();
  end({0, 0, 1}, false);
  end({2, 0, 1}, true);
  EXPECT_THAT(state.offsets_without_records(), ElementsAre(offsets(0, 1), offsets(2, 6)));
  apply(encode(PartitionOp(Trim{Offset(6)}))).value();
  EXPECT_THAT(state.offsets_without_records(), ElementsAre(offsets(0, 1), offsets(2, 6)));
  EXPECT_EQ(PartitionState::decode_checkpoint(state.encode_checkpoint()).value(), state);
}

TEST_F(TransactionIndexTest, TheListOfMarkersIsBoundedAndKeepsBothEnds) {
  for (std::uint64_t number = 1; number <= 2 * kHiddenRangesMax; ++number) {
    begin({1, 0, number});
    produce(1);
    end({1, 0, number}, true);
  }
  const std::vector<OffsetRange> hidden = state.offsets_without_records();
  EXPECT_EQ(hidden.size(), kHiddenRangesMax - 1);  // the last batch had a range until its commit
  EXPECT_EQ(hidden.front(), offsets(1, 2));
  EXPECT_EQ(hidden.back(), offsets(4 * kHiddenRangesMax - 1, 4 * kHiddenRangesMax));
}

// Release 0.5 keeps the stored ranges after a rollback, but does not decide them.
TEST(HiddenOffsets, AnAbortDoesNotHideTheBatchOfAnEarlierTransaction) {
  HiddenOffsets hidden;
  hidden.add_open(1, offsets(0, 1));
  hidden.add_open(1, offsets(2, 3));
  hidden.decide(1, Offset(2));
  std::vector<OffsetRange> gaps;
  hidden.merge_into(gaps, Offset(3));
  EXPECT_THAT(gaps, ElementsAre(offsets(2, 3)));
}

TEST_F(TransactionIndexTest, TheStableOffsetIsTheOldestOpenRecordAndAtLeastTheFloor) {
  begin({1, 0, 1});
  begin({2, 0, 1});
  produce(2);
  produce(1);
  produce(1);
  EXPECT_EQ(state.stable_offset(), Offset(0));
  end({2, 0, 1}, true);
  EXPECT_EQ(state.stable_offset(), Offset(1));
  apply(encode(PartitionOp(Trim{Offset(2)}))).value();
  EXPECT_EQ(state.stable_offset(), Offset(2));
  end({1, 0, 1}, false);
  begin({1, 0, 2});
  EXPECT_EQ(state.stable_offset(), Offset(5));
  EXPECT_EQ(state.transactions().markers_end(), Offset(5));
  EXPECT_THAT(aborted(), ElementsAre(aborted_range(1, 1, 4)));
}

TEST_F(TransactionIndexTest, AdmitsABatchOnlyInsideItsTransaction) {
  EXPECT_EQ(refusal(1, 1), "partition.transaction_state");
  EXPECT_EQ(refusal(1, 1, false), "");
  begin({1, 1, 1});
  EXPECT_EQ(refusal(1, 1), "");
  EXPECT_EQ(refusal(1, 1, false), "partition.transaction_state");
  EXPECT_EQ(refusal(1, 2), "partition.transaction_state");
  EXPECT_EQ(refusal(1, 0), "partition.fenced");
  end({1, 2, 1}, false);
  EXPECT_EQ(refusal(1, 1), "partition.fenced");
  EXPECT_EQ(refusal(1, 3, false), "partition.transaction_state") << "only the coordinator raises the epoch";
}

TEST_F(TransactionIndexTest, IgnoresLateAndRepeatedSteps) {
  end({1, 0, 1}, false);
  begin({1, 0, 1});
  EXPECT_FALSE(state.transactions().find(1)->is_open());
  begin({1, 0, 2});
  produce(1);
  begin({1, 0, 2});
  end({1, 0, 1}, false);
  EXPECT_EQ(state.stable_offset(), Offset(1));
  end({1, 0, 2}, true);
  end({1, 0, 2}, false);
  EXPECT_THAT(aborted(), IsEmpty());
}

TEST_F(TransactionIndexTest, ALaterTransactionAbortsOneThatIsStillOpen) {
  begin({1, 0, 1});
  produce(1);
  begin({1, 0, 2});
  produce(1);
  end({1, 0, 3}, true);
  EXPECT_THAT(aborted(), ElementsAre(aborted_range(1, 0, 1), aborted_range(1, 1, 2)));
}

TEST_F(TransactionIndexTest, ForgetsTheOldestClosedTransactionButNoOpenOne) {
  begin({0, 0, 1});
  for (std::size_t id = 1; id <= kClosedTransactionsMax + 1; ++id) end({static_cast<std::int64_t>(id), 0, 1}, true);
  EXPECT_NE(state.transactions().find(0), nullptr);
  EXPECT_EQ(state.transactions().find(1), nullptr);
  EXPECT_NE(state.transactions().find(2), nullptr);
}

TEST_F(TransactionIndexTest, AnIdleProducerStaysUntilItsTransactionEnds) {
  begin({1, 0, 1});
  produce(1);
  for (std::int64_t id = 2; id < 2000; ++id) abort_one_record({id, 0, 1});
  state = PartitionState::decode_checkpoint(state.encode_checkpoint()).value();
  now = now + 2 * kProducerIdleUs;
  abort_one_record({2000, 0, 1});
  EXPECT_NE(state.producers().find(1), nullptr);
  EXPECT_EQ(state.producers().find(2), nullptr);
  end({1, 0, 1}, true);
  abort_one_record({2001, 0, 1});
  EXPECT_EQ(state.producers().find(1), nullptr);
}

TEST_F(TransactionIndexTest, ABlockTakesTheRangesThatATrimHasLeft) {
  for (std::uint64_t number = 1; number <= 4; ++number) abort_one_record({1, 0, number});
  const ByteVector block = encode_aborted_block(state.transactions().aborted().recent().first(3));
  apply(encode(PartitionOp(Trim{Offset(2)}))).value();
  apply(block).value();
  const Op op = state.last_op();
  apply(block).value();
  EXPECT_THAT(aborted(), ElementsAre(aborted_range(1, 6, 7)));
  EXPECT_THAT(state.transactions().aborted().blocks_in({Offset(4), Offset(8)}), ElementsAre(op));
  EXPECT_THAT(state.transactions().aborted().blocks_in({Offset(5), Offset(8)}), IsEmpty());
  for (std::size_t size = 0; size < block.size(); ++size) EXPECT_FALSE(decode_aborted_block(Bytes(block).first(size))) << size;
  EXPECT_FALSE(decode_aborted_block(encode_aborted_block(std::vector{aborted_range(1, 4, 5), aborted_range(2, 0, 1)})));
}

TEST_F(TransactionIndexTest, RefusesAStepInTheWrongKindOfEntry) {
  EXPECT_TRUE(apply(encode(PartitionOp(EndTransaction{}))).error().is(Errc::kMalformed));
  EXPECT_TRUE(apply(encode(PartitionOp(BeginTransaction{})), entry::EntryKind::kTransactionEnd).error().is(Errc::kMalformed));
}

TEST_F(TransactionIndexTest, SurvivesACheckpointOfVersionTen) {
  abort_one_record({1, 0, 1});
  apply(encode_aborted_block(aborted())).value();
  abort_one_record({1, 0, 2});
  begin({2, 3, 4});
  begin({3, 0, 1});
  produce(3);
  const ByteVector whole = state.encode_checkpoint();
  EXPECT_EQ(load_le<std::uint16_t>(whole.data()), 10);
  EXPECT_EQ(PartitionState::decode_checkpoint(whole).value(), state);
  for (std::size_t size = 0; size < whole.size(); ++size) EXPECT_FALSE(PartitionState::decode_checkpoint(Bytes(whole).first(size))) << size;
  apply(encode(PublishPrefix{.prefix = {.end = Offset(2), .passes = 1}})).value();
  EXPECT_EQ(PartitionState::decode_checkpoint(state.encode_checkpoint()).value(), state);
}

// The next checkpoint would have an older version, and lose the end of the markers.
TEST_F(TransactionIndexTest, ACheckpointOfVersionTenHasATransaction) {
  constexpr std::size_t kClosedTransactionBytes = 26;
  constexpr std::size_t kMarkerRangeBytes = 24;
  end({1, 0, 1}, true);
  ByteVector bytes = state.encode_checkpoint();
  bytes.resize(bytes.size() - kClosedTransactionBytes - kMarkerRangeBytes);
  std::fill(bytes.end() - 3 * sizeof(std::uint32_t), bytes.end(), std::byte{0});
  EXPECT_THAT(PartitionState::decode_checkpoint(bytes).error().message(), ::testing::HasSubstr("the list of transactions is empty"));
}

}  // namespace
}  // namespace sluice::partition
