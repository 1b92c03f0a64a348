// SPDX-License-Identifier: Apache-2.0
#include "core/partition/producer_table.hpp"

#include <gtest/gtest.h>

#include "core/partition/errc.hpp"

namespace sluice::partition {
namespace {

class ProducerTableTest : public ::testing::Test {
 protected:
  void record(entry::ProducerSequence batch, std::uint32_t count = 1) {
    entry::EntryHeader header;
    header.client = {static_cast<std::uint64_t>(batch.id), static_cast<std::uint64_t>(batch.epoch)};
    header.request = RequestNumber(static_cast<std::uint64_t>(batch.first));
    header.op = op = op.next();
    header.base_offset = std::exchange(end, end + count);
    header.message_count = count;
    header.base_timestamp = now;
    table.record(header);
  }

  ProducerTable table;
  Op op;
  Offset end;
  TimestampUs now{1};
};

TEST_F(ProducerTableTest, ABatchIsADuplicateOnlyIfAllItsRecordsWereWritten) {
  for (std::int32_t first = 100; first < 170; first += 10) record({1, 0, first}, 10);
  EXPECT_EQ(table.find_duplicate({1, 0, 120}, 10).value(), Offset(20));
  EXPECT_TRUE(table.find_duplicate({1, 0, 100}, 10).error().is(Errc::kDuplicateNoResult));
  EXPECT_TRUE(table.find_duplicate({1, 0, 160}, 5).error().is(Errc::kDuplicateNoResult));
  for (const entry::ProducerSequence batch : {entry::ProducerSequence{1, 0, 90}, {1, 0, 165}, {1, 0, 170}, {1, 1, 160}, {2, 0, 160}})
    EXPECT_EQ(table.find_duplicate(batch, 10).value(), std::nullopt) << batch.first;
}

TEST_F(ProducerTableTest, SequencesWrapInsideABatch) {
  record({1, 0, INT32_MAX - 1}, 5);
  EXPECT_EQ(table.find(1)->next(), 3);
  EXPECT_TRUE(table.find_duplicate({1, 0, INT32_MAX}, 2).error().is(Errc::kDuplicateNoResult));
}

TEST_F(ProducerTableTest, IdleProducersExpireButAClockJumpKeepsTheNewest) {
  for (std::int64_t id = 0; id < 2000; ++id) record({id, 0, 0});
  record({0, 0, 1});
  now = now + 365 * kProducerIdleUs;
  record({5000, 0, 0});
  EXPECT_EQ(table.size(), kProducersAlwaysKept);
  EXPECT_NE(table.find(0), nullptr);
  EXPECT_NE(table.find(1999), nullptr);
  EXPECT_EQ(table.find(1), nullptr);
}

TEST_F(ProducerTableTest, AFullTableTakesNoProducerWhileTheOldestMayRetry) {
  for (std::size_t id = 0; id < kProducersMax; ++id) record({static_cast<std::int64_t>(id), 0, 0});
  EXPECT_FALSE(table.has_capacity(now + kProducerRetryUs));
  EXPECT_TRUE(table.has_capacity(now + kProducerRetryUs + 1));
  record({INT64_MAX, 0, 0});
  EXPECT_EQ(table.size(), kProducersMax);
}

TEST_F(ProducerTableTest, ATableOfPinnedProducersTakesNoOtherAtAnyAge) {
  for (std::int64_t id = 0; std::cmp_less(id, kProducersMax); ++id) {
    record({id, 0, 0});
    table.set_pinned(id, true);
  }
  EXPECT_FALSE(table.has_capacity(now + 2 * kProducerIdleUs));
  table.set_pinned(7, false);
  EXPECT_TRUE(table.has_capacity(now + 2 * kProducerIdleUs));
  record({INT64_MAX, 0, 0});
  EXPECT_EQ(table.find(7), nullptr);
  EXPECT_NE(table.find(0), nullptr);
}

TEST_F(ProducerTableTest, DecodesItsEncodingAndNoPrefixOfIt) {
  record({9, 3, 0}, 4);
  record({2, 0, 7});
  record({9, 3, 4});
  ByteVector bytes;
  ByteWriter writer(bytes);
  table.encode(writer);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    ByteReader prefix(Bytes(bytes).first(size));
    EXPECT_FALSE(ProducerTable::decode(prefix)) << size;
  }
  ByteReader reader(bytes);
  EXPECT_EQ(ProducerTable::decode(reader).value(), table);
}

}  // namespace
}  // namespace sluice::partition
