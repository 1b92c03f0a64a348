// SPDX-License-Identifier: Apache-2.0
// Limits of the log that must hold although stored bytes do not bound the number of records.
#include <algorithm>

#include "core/log/read/read_ahead.hpp"
#include "core/log/repair/repair.hpp"
#include "core/log/write/frontier_writer.hpp"
#include "tests/unit/core/log/log_fixture.hpp"

namespace sluice::test {
namespace {

class CompressedLog : public LogFixture {
 protected:
  static entry::EntryDraft compressed(std::uint32_t records, std::size_t payload_bytes) {
    const std::string payload(payload_bytes, 'x');
    RecordView record;
    record.payload = as_bytes(payload);
    entry::BatchBuilder builder;
    for (std::uint32_t i = 0; i < records; ++i) EXPECT_TRUE(builder.add(record));
    return std::move(builder).finish(std::nullopt, entry::Codec::kZstd).value();
  }

  void expect_three_entries_per_read() {
    for (Offset from{0}; from < Offset{30}; from = from + 3) EXPECT_EQ(read(from, 350'000).value().entries.size(), 3U) << from.value();
  }
};

TEST_F(CompressedLog, ReadsAreBoundedByDecompressedBytes) {
  auto with = options();
  with.compressed = true;
  with.index_stride_bytes = 4000;
  must_open(with);
  for (int i = 0; i < 30; ++i) must_append(compressed(1, 100'000));
  expect_three_entries_per_read();  // from the cache
  must_open(with);
  expect_three_entries_per_read();  // from the file
  with.clock = &clock_;
  with.read_ahead = std::make_shared<log::ReadAheadBudget>();
  must_open(with);
  for (Offset from{0}; from < Offset{30};) {
    const log::ReadResult result = read(from, 350'000).value();
    ASSERT_TRUE(!result.entries.empty() && result.entries.size() <= 3);
    from = result.cursor.offset;
  }
}

TEST_F(CompressedLog, AFlushHasNoMoreOffsetsThanRecoveryAssumes) {
  must_open();
  const entry::EntryDraft draft = compressed(10'000, 0);
  for (std::uint64_t stored = 0; stored < log::kFlushBytesMax; stored += draft.stored_bytes())
    log_->append(stamped(draft, true), [](const Result<void>& result) { EXPECT_TRUE(result); });
  ASSERT_GT(log_->head().next_offset.value(), log::kEntryOffsetsMax + 20'000);
  while (log_->acknowledged_op() < log_->head().op) {
    const Offset before = log_->acknowledged().next_offset;
    queue_.run_one();
    EXPECT_LE(log_->acknowledged().next_offset - before, log::kEntryOffsetsMax);
  }
}

TEST_F(CompressedLog, RepairOfAnErasedSegmentReusesNoOffset) {
  must_open();
  const entry::EntryDraft draft = compressed(10'000, 0);
  for (int i = 0; i < 650; ++i) must_append(draft);
  const Offset used = log_->head().next_offset;
  kill();
  ASSERT_GT(used.value(), log::kLimitStepMax + segment().size() / entry::kMessageHeaderBytes);
  std::fill(segment().begin() + 512, segment().end(), std::byte{0xee});
  EXPECT_GE(log::plan_repair(storage_, options()).value().limit.offset, used);
}

}  // namespace
}  // namespace sluice::test
