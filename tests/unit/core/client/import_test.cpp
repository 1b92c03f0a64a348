// SPDX-License-Identifier: Apache-2.0
// Entries whose writer chooses the offsets.
#include "core/client/answer.hpp"
#include "core/partition/errc.hpp"
#include "tests/unit/core/client/client_fixture.hpp"

namespace sluice::client {
namespace {

using Offsets = std::vector<std::uint64_t>;

class ImportTest : public ClientTest {
 protected:
  static entry::EntryDraft imported(std::uint64_t base, const Offsets& offsets, bool origin_time = false) {
    entry::BatchBuilder batch;
    batch.import_at(Offset(base), origin_time);
    for (const std::uint64_t offset : offsets) {
      const std::string payload = std::to_string(offset);
      RecordView record;
      record.payload = as_bytes(payload);
      record.origin_timestamp = TimestampUs(77);
      EXPECT_TRUE(batch.add_at(Offset(offset), record).has_value());
    }
    return *std::move(batch).finish();
  }

  Result<node::Proposed> store(PartitionRef partition, entry::EntryDraft draft) {
    return Answer<node::Proposed>::wait(kOperationDeadline,
                                        [&](auto done) { node_->append(partition.group, {std::move(draft)}, std::move(done)); });
  }
};

TEST_F(ImportTest, RecordsKeepTheirOffsetsThroughAKill) {
  const PartitionRef partition = create("t", {.enforce_fsync = false}).partitions[0].ref;
  ASSERT_TRUE(store(partition, imported(0, {2, 3, 9})).has_value());
  ASSERT_TRUE(store(partition, entry::EntryDraft::imported_gap(Offset(10), Offset(5'000'000'000))).has_value());
  ASSERT_TRUE(store(partition, imported(5'000'000'000, {7'000'000'000})).has_value());
  EXPECT_EQ(append(partition, {"own"}), Offset(7'000'000'002));
  continue_on_a_copy();
  EXPECT_EQ(read_all(partition), (std::vector<std::string>{"2", "3", "9", "7000000000", "own"}));
  EXPECT_EQ(read_all(partition, Offset(4)).front(), "9");
  const auto one = client_->read(partition, {.from = Offset(1), .records_max = 1});
  ASSERT_TRUE(one.has_value());
  EXPECT_EQ(one->next, Offset(3));
  EXPECT_EQ(one->gap_offsets, 1U);
}

TEST_F(ImportTest, AnEntryIsStoredOnlyAtThePartitionsEnd) {
  const PartitionRef partition = create("t").partitions[0].ref;
  node_->append(partition.group, {imported(0, {1, 4})}, [](const Result<node::Proposed>&) {});
  const auto is_refused = [&](entry::EntryDraft draft) {
    const auto stored = store(partition, std::move(draft));
    return !stored && stored.error().is(partition::Errc::kEndMoved);
  };
  EXPECT_TRUE(is_refused(imported(0, {1, 4})));
  EXPECT_TRUE(is_refused(imported(6, {6})));
  EXPECT_TRUE(is_refused(entry::EntryDraft::imported_gap(Offset(0), Offset(3))));
  append(partition, {"own"});
  EXPECT_TRUE(is_refused(imported(5, {8})));
  EXPECT_EQ(read_all(partition), (std::vector<std::string>{"1", "4", "own"}));
}

TEST_F(ImportTest, TheOriginTimeCanStandInForTheLogTime) {
  const PartitionRef partition = create("t").partitions[0].ref;
  ASSERT_TRUE(store(partition, imported(0, {0}, true)).has_value());
  ASSERT_TRUE(store(partition, imported(1, {1})).has_value());
  const auto read = client_->read(partition, {});
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->records.at(0).timestamp, TimestampUs(77));
  EXPECT_GT(read->records.at(1).timestamp, TimestampUs(77));
}

TEST(ImportedBatch, RefusesOffsetsThatDescendOrLieTooFarApart) {
  entry::BatchBuilder batch;
  batch.import_at(Offset(10), false);
  EXPECT_FALSE(batch.add_at(Offset(9), {}).has_value());
  EXPECT_TRUE(batch.add_at(Offset(12), {}).has_value());
  EXPECT_FALSE(batch.add_at(Offset(12), {}).has_value());
  EXPECT_FALSE(batch.add_at(Offset(10) + UINT32_MAX, {}).has_value());
  EXPECT_EQ(batch.count(), 1U);
}

}  // namespace
}  // namespace sluice::client
