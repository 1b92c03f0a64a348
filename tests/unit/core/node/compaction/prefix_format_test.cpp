// SPDX-License-Identifier: Apache-2.0
#include <string>

#include <gtest/gtest.h>

#include "core/partition/compacted_block.hpp"
#include "core/partition/errc.hpp"
#include "core/partition/partition_state.hpp"

namespace sluice::partition {
namespace {

TEST(CompactedBlock, KeepsEveryFieldAndRejectsEveryTruncation) {
  Headers headers;
  ASSERT_TRUE(headers.add("name", as_bytes("value")).has_value());
  const std::string value(500, 'v');
  const RecordView record{{1, 2}, as_bytes("key"), as_bytes(value), TimestampUs(-5), headers.view(), 3, 4};
  for (const entry::Codec codec : {entry::Codec::kNone, entry::Codec::kLz4, entry::Codec::kZstd}) {
    BlockBuilder builder;
    ASSERT_TRUE(builder.add({Offset(1ULL << 40), TimestampUs(77), record}).has_value());
    const ByteVector body = builder.finish(codec);
    const DecodedBlock block = decode_block(body).value();
    const entry::PositionedRecord& found = block.records.at(0);
    EXPECT_EQ(found.offset, Offset(1ULL << 40));
    EXPECT_EQ(found.timestamp, TimestampUs(77));
    EXPECT_EQ(found.record.id, record.id);
    EXPECT_EQ(found.record.origin_timestamp, record.origin_timestamp);
    EXPECT_EQ(as_text(*found.record.payload), value);
    EXPECT_EQ(as_text(found.record.headers.encoded()), as_text(record.headers.encoded()));
    EXPECT_EQ(found.record.format, 3);
    EXPECT_EQ(found.record.schema_id, 4U);
    for (std::size_t size = 0; size < body.size(); ++size) EXPECT_FALSE(decode_block(Bytes(body).first(size)).has_value());
  }
}

class PrefixInState : public ::testing::Test {
 protected:
  PrefixInState() { EXPECT_TRUE(apply(entry::EntryDraft::gap(Offset(100))).has_value()); }
  Result<void> apply(entry::EntryDraft draft) {
    entry::EntryStamp stamp{};
    stamp.op = state_.last_op().next();
    stamp.base_offset = state_.next_offset();
    return state_.apply(std::move(draft).stamp(stamp).view);
  }
  Result<void> apply(const ByteVector& op) { return apply(*entry::EntryDraft::operation(entry::EntryKind::kPartitionOp, op)); }

  const PublishPrefix publish_{
      .prefix = {.end = Offset(100), .blocks = {{.op = Op(1), .end = Offset(50), .records_through = 3}}, .passes = 1}};
  PartitionState state_;
};

TEST_F(PrefixInState, SurvivesACheckpoint) {
  ASSERT_TRUE(apply(encode(publish_)).has_value());
  EXPECT_EQ(state_.prefix().records_from(Offset(0)), 3U);
  EXPECT_EQ(PartitionState::decode_checkpoint(state_.encode_checkpoint()).value(), state_);
}

// An earlier release removed a tombstone even if it was the last record.
TEST_F(PrefixInState, EndsTheRecordsAfterItsLastBlock) {
  ASSERT_TRUE(apply(encode(publish_)).has_value());
  EXPECT_EQ(state_.records_end(), Offset(50));
  ASSERT_TRUE(apply(entry::EntryDraft::gap(Offset(200))).has_value());
  EXPECT_EQ(state_.records_end(), Offset(50));
  ASSERT_TRUE(apply(encode(PartitionOp(Trim{Offset(60)}))).has_value());
  EXPECT_EQ(state_.records_end(), Offset(60));
}

TEST_F(PrefixInState, KeepsTheFloorOfATrimDuringThePass) {
  ASSERT_TRUE(apply(encode(PartitionOp(Trim{Offset(1)}))).has_value());
  EXPECT_TRUE(apply(encode(publish_)).has_value());
  EXPECT_EQ(state_.floor_offset(), Offset(1));
}

TEST_F(PrefixInState, IsRejectedAfterATrimToItsEnd) {
  ASSERT_TRUE(apply(encode(PartitionOp(Trim{publish_.prefix.end}))).has_value());
  EXPECT_TRUE(apply(encode(publish_)).error().is(Errc::kTrimBackwards));
  EXPECT_EQ(state_.prefix(), CompactedPrefix{});
}

}  // namespace
}  // namespace sluice::partition
