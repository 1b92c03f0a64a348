// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <random>

#include <sluice/blocks/builder.hpp>
#include <sluice/blocks/expander.hpp>
#include <sluice/testing/file_size_limit.hpp>

#include "sink_fixture.hpp"

namespace sluice::file_sink {
namespace {

using blocks::CellKind;
using FileSinkBlocks = FileSinkTest;

std::string block_of(const std::vector<std::string>& cells, CellKind kind = CellKind::kBare,
                     const blocks::Piece& payload = blocks::Piece::cell(0)) {
  blocks::Builder builder;
  builder.reset({.columns = {"text"}, .payload = {payload}});
  for (const std::string& cell : cells) {
    builder.add(0, kind, kind == CellKind::kNull ? std::string_view() : cell);
    builder.end_row();
  }
  std::string block;
  builder.finish(block);
  return block;
}

TEST_F(FileSinkBlocks, WritesTheSameLinesAsForRecordsAndReportsOnlyStoredOffsets) {
  const char* given = std::getenv("SLUICE_TEST_SEED");
  const std::uint64_t seed = given != nullptr ? std::stoull(given) : std::random_device()();
  SCOPED_TRACE(fmt::format("SLUICE_TEST_SEED={}", seed));
  std::mt19937_64 random(seed);
  start_and_assign(R"(, "format": "raw", "flush_bytes": "200B", "rotate": {"size": "2KiB"})");
  flush();
  std::string expected;
  for (int round = 0; round < 60; ++round) {
    std::vector<std::string> cells(1 + random() % 40);
    for (std::string& cell : cells) cell.assign(random() % 20, static_cast<char>(random()));
    const std::string bytes =
        block_of(cells, static_cast<CellKind>(random() % 3), random() % 4 == 0 ? blocks::Piece::row(1) : blocks::Piece::cell(0));
    const auto first = static_cast<std::uint32_t>(random() % cells.size());
    const auto block = blocks::Block::parse(bytes);
    blocks::Expander expander(*block, first);
    std::vector<std::string> payloads(cells.size() - first);
    for (std::string& payload : payloads) {
      expander.next();
      expected.append(payload = expander.payload()).push_back('\n');
    }
    if (random() % 4 == 0) {
      write(payloads);
    } else {
      ASSERT_FALSE(sink().write_blocks(partition_, {bytes}, first).failure);
    }
    EXPECT_LE(sink().durable_next(partition_), decode_position(folder_.read("out.log.position")).partitions.at(0).next);
  }
  flush();
  std::string found;
  for (int n = 1; folder_.has(fmt::format("out.log.{:06}", n)); ++n) found += folder_.read(fmt::format("out.log.{:06}", n));
  EXPECT_EQ(found + folder_.read("out.log"), expected);
}

TEST_F(FileSinkBlocks, TheNextCallReportsABackgroundFlush) {
  start_and_assign(R"(, "format": "raw", "flush_bytes": "4B")");
  const WriteReport first = sink().write_blocks(partition_, {block_of({"a", "b"}), block_of({"c"})});
  EXPECT_EQ(first.accepted_next, 2U);
  EXPECT_EQ(first.declined_rows, 0U);
  EXPECT_EQ(first.durable_next, 0U);
  EXPECT_EQ(sink().write_blocks(partition_, {block_of({"c"})}).durable_next, 2U);
  EXPECT_EQ(folder_.read("out.log"), "a\nb\n");
}

TEST_F(FileSinkBlocks, AFailedBackgroundFlushLosesNothing) {
  const std::string line(3000, 'x');
  start_and_assign(R"(, "format": "raw", "flush_bytes": "2KiB")");
  {
    const testing::FileSizeLimit full(1000);
    EXPECT_EQ(sink().write_blocks(partition_, {block_of({line})}).accepted_next, 1U);
    for (int attempt = 0; attempt < 2; ++attempt) {
      const WriteReport refused = sink().write_blocks(partition_, {block_of({"next"})});
      ASSERT_TRUE(refused.failure);
      EXPECT_EQ(refused.failure->code, "file.no_space");
      EXPECT_EQ(refused.accepted_next, 1U);
      EXPECT_EQ(refused.durable_next, 0U);
    }
  }
  EXPECT_FALSE(sink().write_blocks(partition_, {block_of({"next"})}).failure);
  flush();
  EXPECT_EQ(folder_.read("out.log"), line + "\nnext\n");
}

}  // namespace
}  // namespace sluice::file_sink
