// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/core/client/client_fixture.hpp"
#include "tests/unit/core/entry/random_mixed_blocks.hpp"

namespace sluice::client {
namespace {

TEST_F(ClientTest, AnyReadOfBlocksAndRecordsReturnsEachRowOnce) {
  SeededRandom random = entry::block_test_random();
  const PartitionRef partition = create("t").partitions.front().ref;
  std::vector<std::string> expected;
  for (int i = 0; i < 30; ++i) {
    AppendBatch batch;
    for (auto left = 1 + random.below(2); left > 0; --left) {
      const entry::AnyRandomBlock made(random, static_cast<std::uint32_t>(i % 10 == 0 ? 1000 : 1 + random.below(50)),
                                       i != 0 && random.below(2) == 0);
      ASSERT_TRUE(batch.add_block(made.parsed(), made.first_id));
      expected.insert(expected.end(), made.records.begin(), made.records.end());
    }
    if (i % 10 != 0 && random.below(3) == 0) {
      ASSERT_TRUE(batch.add({}));
      expected.push_back(entry::record_text({}));
    }
    ASSERT_TRUE(client_->append(partition, std::move(batch)));
    ASSERT_TRUE(client_->begin_source(partition, "source"));  // an entry without offsets
  }
  restart();

  std::size_t blocks = 0;
  for (int i = 0; i < 150; ++i) {
    const ReadRequest request{.from = Offset(random.below(expected.size())),
                              .records_max = static_cast<std::uint32_t>(1 + random.below(500)),
                              .bytes_max = 1ULL << random.below(20),
                              .whole_entries = random.below(2) == 0,
                              .row_blocks = random.below(2) == 0};
    ReadResult read = client_->read(partition, request).value();
    ASSERT_NE(read.records.empty(), read.blocks.empty());
    EXPECT_TRUE(request.row_blocks || read.blocks.empty());
    std::uint64_t bytes = 0;
    for (const LogRecord& found : read.records) bytes += found.record.payload.value_or(Bytes()).size();
    EXPECT_TRUE(request.whole_entries || read.records.size() == 1 ||
                (read.records.size() <= request.records_max && bytes <= request.bytes_max));
    std::vector<std::shared_ptr<const void>> owners;
    owners.reserve(read.blocks.size());
    for (const LogBlock& block : read.blocks) owners.push_back(block.expand(UINT64_MAX, read.records));
    blocks += owners.size();
    Offset at = request.from;
    for (const LogRecord& found : read.records) {
      ASSERT_EQ(found.offset, at);
      ASSERT_EQ(entry::record_text(found.record), expected.at(at.value()));
      at = at.next();
    }
    EXPECT_EQ(read.next, at);
    EXPECT_EQ(read.gap_offsets, 0U);
  }
  EXPECT_GT(blocks, 0U);
}

}  // namespace
}  // namespace sluice::client
