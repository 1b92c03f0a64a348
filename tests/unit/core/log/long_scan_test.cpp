// SPDX-License-Identifier: Apache-2.0
// A lookup must not stall its shard, however large the index is and however much of the segment has to be scanned.
#include <cerrno>
#include <ctime>
#include <string>
#include <utility>
#include <vector>

#include "core/log/recovery/segment_scan.hpp"
#include "tests/unit/core/log/log_fixture.hpp"

namespace sluice::test {
namespace {

// Lets the storage be read only inside a job, so that any read on the shard fails. Can hold a job back for any length of time.
class ReadsOnlyInJobs final : public storage::IoQueue {
 public:
  ReadsOnlyInJobs(MemoryStorage& storage, ManualQueue& queue) : storage_(storage), queue_(queue) {}

  void submit(Job job, Done done) override {
    Job with_reads = [this, job = std::move(job)]() mutable {
      storage_.read_error.reset();
      Result<void> outcome = job();
      storage_.read_error = EIO;
      return outcome;
    };
    (holding ? held : queue_).submit(std::move(with_reads), std::move(done));
  }

  bool holding = false;
  ManualQueue held;

 private:
  MemoryStorage& storage_;
  ManualQueue& queue_;
};

class LongScan : public LogFixture {
 protected:
  static constexpr int kEntries = 5000;  // of the first segment, each with two records and an index entry
  static constexpr Offset kLastBatch{2 * (kEntries - 1)};

  void SetUp() override {
    log::LogOptions dense = options();
    dense.index_stride_bytes = 1;
    dense.segment_bytes = position_of(kEntries);
    must_open(dense);
    fill(kEntries);
    last_timestamp_ = log_->head().last_timestamp;
    fill(1);
    close_log();
    auto opened = log::EntryLog::open(storage_, jobs_, dense);
    ASSERT_TRUE(opened.has_value());
    log_ = std::move(opened->log);
    ASSERT_EQ(log_->sealed_segments().size(), 1U);
    ASSERT_EQ(storage_.bytes(index_path_of(Op{1})).size(), kEntries * log::kIndexEntryBytes);
    storage_.read_error = EIO;
  }
  void TearDown() override { kill(); }

  // Looks up the first segment's last entry by offset, by op and by time, and uses the log while those three jobs are stuck.
  void expect_shard_stays_responsive() {
    std::vector<Offset> found;
    const Op head = log_->head().op;
    jobs_.holding = true;
    log_->read({kLastBatch, head, 1, {}}, [&](const auto& result) { found.push_back(result.value().entries.at(0).header().base_offset); });
    log_->read_ops(Op{kEntries}, head, 1, [&](const auto& entries) { found.push_back(entries.value().at(0).header().base_offset); });
    log_->offset_for_time(last_timestamp_, head, [&](const auto& offset) { found.push_back(offset.value()); });
    jobs_.holding = false;

    const Offset next = log_->head().next_offset;
    must_append(batch_of(1, "meanwhile"), true);
    EXPECT_EQ(payloads(next), std::vector<std::string>{"meanwhile0"});
    EXPECT_EQ(read(Offset{0}, 1).value().entries.size(), 1U);
    EXPECT_TRUE(found.empty());

    jobs_.held.run_all();
    EXPECT_EQ(found, std::vector<Offset>(3, kLastBatch));
  }

  ReadsOnlyInJobs jobs_{storage_, queue_};
  TimestampUs last_timestamp_;
};

TEST_F(LongScan, LoadingALargeIndexDoesNotBlockTheShard) {
  expect_shard_stays_responsive();
}

TEST_F(LongScan, ScanningASegmentWithoutItsIndexDoesNotBlockTheShard) {
  storage_.erase(index_path_of(Op{1}));
  expect_shard_stays_responsive();
}

// The shard does search indexes that are in memory. This one belongs to a 32 GiB segment. Linear searches would take 10^10 steps for each
// kind of lookup; the limit is on CPU time, so it also holds on a busy machine.
TEST(LongIndex, LookupsOnTheShardDoNotScanIt) {
  constexpr std::uint64_t kIndexEntries = 1U << 19;
  const auto nth = [](std::uint64_t n) {
    return log::IndexEntry{Op{n}, Offset{n}, TimestampUs{static_cast<std::int64_t>(n)}, n * log::kIndexStrideBytes};
  };
  log::Index index;
  for (std::uint64_t n = 1; n <= kIndexEntries; ++n) index.add(nth(n));
  const std::clock_t deadline = std::clock() + 10 * CLOCKS_PER_SEC;
  for (std::uint64_t n = 2; n < kIndexEntries; n += 13) {
    const log::IndexEntry wanted = nth(n);
    ASSERT_EQ(index.at_or_before(wanted.op), wanted);
    ASSERT_EQ(index.at_or_before(wanted.offset), wanted);
    ASSERT_EQ(index.before(wanted.timestamp), nth(n - 1));
    ASSERT_EQ(index.end_of_read(wanted.position, 1), nth(n + 1));
    ASSERT_EQ(log::range_from({}, index, wanted, wanted.position + 1).before, nth(n - 1));
    ASSERT_LT(std::clock(), deadline);
  }
}

}  // namespace
}  // namespace sluice::test
