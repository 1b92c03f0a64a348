// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "tests/unit/core/entry/random_mixed_blocks.hpp"

namespace sluice::entry {
namespace {

using blocks::CellKind;
using blocks::Piece;

std::string block_of(const blocks::Template& shape, std::uint32_t rows, std::string_view text) {
  blocks::Builder builder;
  builder.reset(shape);
  for (; rows > 0; --rows, builder.end_row()) builder.add(0, CellKind::kBare, text);
  std::string bytes;
  builder.finish(bytes);
  return bytes;
}

std::optional<blocks::ParseError> refusal_of(std::string_view bytes) {
  blocks::ParseError error{};
  return blocks::Block::parse(bytes, &error) ? std::nullopt : std::optional(error);
}

SharedEntry stored_blocks(BatchBuilder builder, Codec codec) {
  EntryStamp stamp{};
  stamp.op = Op(1);
  return std::move(builder).finish(as_bytes("state"), codec).value().stamp(stamp);
}

TEST(RowBlocks, AnEntryExpandsToTheRecordsOfItsBlocks) {
  SeededRandom random = block_test_random();
  for (int round = 0; round < 400; ++round) {
    BatchBuilder builder;
    std::vector<std::string> expected;
    for (auto left = 1 + random.below(3); left > 0; --left) {
      const bool is_typed = random.below(2) == 0;
      const RandomBlock made(random, static_cast<std::uint32_t>(1 + random.below(40)), is_typed);
      const blocks::Block block = made.parsed();
      std::size_t size = 0;
      for (const std::string& record : made.records) {
        size += record.size();
        ASSERT_LE(record.size() - kMessageHeaderBytes, block.row_bytes_bound());
        expected.push_back(record);
      }
      ASSERT_TRUE(is_typed ? block.expanded_bytes() >= size : block.expanded_bytes() == size);
      ASSERT_TRUE(builder.add_block(block, made.first_id));
    }
    const bool adds_record = random.below(4) == 0;
    if (adds_record) {
      ASSERT_TRUE(builder.add({}));
      expected.push_back(record_text({}));
    }
    const SharedEntry entry = stored_blocks(std::move(builder), static_cast<Codec>(1 + random.below(3)));
    EXPECT_EQ(entry.header().has(flag::kRowBlocks), !adds_record);
    const BatchView batch = BatchView::parse(EntryView::verify(entry.view.bytes()).value()).value();
    std::vector<std::string> found;
    for (const PositionedRecord record : batch) {
      ASSERT_EQ(record.offset, Offset(found.size()));
      found.push_back(record_text(record.record));
    }
    ASSERT_EQ(found, expected);
    EXPECT_EQ(as_text(*batch.source_state()), "state");
  }
}

TEST(RowBlocks, ReadersGetTextUnlessTheyAskForTypedCells) {
  SeededRandom random = block_test_random();
  for (int round = 0; round < 200; ++round) {
    const RandomBlock made(random, 20, /*is_typed=*/true);
    const blocks::Block block = made.parsed();
    std::vector<blocks::Cursor> cursors = blocks::Block(block).cursors(1);
    for (std::size_t i = cursors.size(); i < made.cells.size(); ++i)
      ASSERT_EQ(cursors[i % cursors.size()].next(), (blocks::Cell{made.cells[i].first, made.cells[i].second}));
  }
}

TEST(RowBlocks, AMalformedOrOversizedTypedCellIsRefused) {
  using enum blocks::Encoding;
  const auto refusal = [](blocks::Encoding encoding, const std::vector<std::string>& cells, std::size_t uses = 1) {
    blocks::Builder builder;
    builder.reset({.columns = {""}, .payload = blocks::Pattern(uses, Piece::cell(0))});
    for (; builder.rows() < cells.size(); builder.end_row()) builder.add_typed(0, encoding, cells[builder.rows()]);
    std::string bytes;
    builder.finish(bytes);
    return refusal_of(bytes);
  };
  const auto numeric = [&](std::initializer_list<std::uint64_t> words) {
    std::string bytes;
    for (const std::uint64_t word : words) bytes += blocks::big_endian_bytes(word, 2);
    return refusal(kNumeric, {bytes});
  };
  EXPECT_EQ(numeric({1, 0, 0, 2, 9999}), std::nullopt);
  for (const auto found : {refusal(kText, {""}), refusal(static_cast<blocks::Encoding>(14), {"a"}), refusal(kInt16, {"a", "abc"}),
                           refusal(kInt16, {"ab", ""}), numeric({0}), numeric({2, 0, 0, 0, 1}), numeric({1, 0, 1, 0, 1}),
                           numeric({1, 0, 0, 0, 10'000}), numeric({1, 30'000, 0, 0, 1}), numeric({1, 0, 0, 16'000, 1})})
    EXPECT_EQ(found, blocks::ParseError::kMalformed);
  EXPECT_EQ(refusal(kInt64, std::vector<std::string>(50, "12345678"), 30'000), blocks::ParseError::kTooLarge);
}

TEST(RowBlocks, CountASingleEscapeInALongColumn) {
  for (unsigned byte = 0; byte < 256; ++byte) {
    std::string text(2000, 'a');
    text[7 * byte] = static_cast<char>(byte);
    blocks::Builder builder;
    builder.reset({.columns = {""}, .payload = {Piece::cell(0)}});
    builder.add(0, CellKind::kQuoted, text);
    builder.end_row();
    std::string bytes;
    builder.finish(bytes);
    std::string expanded;
    append_json_string(text, expanded);
    EXPECT_EQ(blocks::Block::parse(bytes).value().record_bytes(), expanded.size()) << byte;
  }
}

TEST(RowBlocks, HaveTheDocumentedBytes) {
  const std::string bytes =
      block_of({.columns = {"a"}, .payload = {Piece::row(1)}, .headers = {{"h", {Piece::literal("v")}}}, .format = 1}, 2, "7");
  std::string hex;
  for (const char c : bytes) hex += fmt::format("{:02x}", static_cast<unsigned char>(c));
  EXPECT_EQ(hex,
            "010200000001000000000000000000"          // version, rows, format, timestamp
            "010000000100000061"                      // column names
            "0001000000020100000000000000"            // key and payload
            "01000000010000006801000000000100000076"  // headers
            "00010505020000003737000000");            // the column and the padding
  for (std::size_t size = 0; size < bytes.size(); ++size) EXPECT_EQ(refusal_of(bytes.substr(0, size)), blocks::ParseError::kMalformed);
  EXPECT_EQ(refusal_of("\x02" + bytes.substr(1)), blocks::ParseError::kNewerVersion);
}

TEST(RowBlocks, AnOversizedExpansionIsRefused) {
  const blocks::Template long_literal{.columns = {""}, .payload = {Piece::literal(std::string(1U << 20, 'x'))}};
  const blocks::Template many_cells{.columns = {""}, .payload = blocks::Pattern(30'000, Piece::cell(0))};
  EXPECT_EQ(refusal_of(block_of(long_literal, 24, "")), blocks::ParseError::kTooLarge);
  EXPECT_EQ(refusal_of(block_of(many_cells, 1, std::string(1000, 'x'))), blocks::ParseError::kTooLarge);
  EXPECT_EQ(refusal_of(block_of(many_cells, 1000, "")), blocks::ParseError::kTooLarge);

  const std::string large_row = block_of(many_cells, 1, std::string(300, 'x'));
  EXPECT_TRUE(BatchBuilder().add_block(*blocks::Block::parse(large_row), {}).error().is(Errc::kRecordTooLarge));

  // The limit also applies to the blocks of an entry together.
  const std::string half = block_of(long_literal, 13, "");
  const blocks::Block block = blocks::Block::parse(half).value();
  BatchBuilder builder;
  EXPECT_TRUE(builder.add_block(block, {}));
  EXPECT_TRUE(builder.add_block(block, {}).error().is(Errc::kBatchFull));
  ByteVector body;
  append_block(body, block, {});
  EXPECT_TRUE(parse_blocks(body, 13));
  EXPECT_FALSE(parse_blocks(body, 14));
  append_block(body, block, {});
  EXPECT_TRUE(parse_blocks(body, 26).error().is(Errc::kBadShape));
}

TEST(RowBlocks, AnEntryExpandsToTheRecordsOfItsMixedBlocks) {
  SeededRandom random = block_test_random();
  for (int round = 0; round < 200; ++round) {
    BatchBuilder builder;
    std::vector<std::string> expected;
    for (auto left = 1 + random.below(3); left > 0; --left) {
      const AnyRandomBlock made(random, static_cast<std::uint32_t>(1 + random.below(60)), random.below(4) != 0);
      ASSERT_TRUE(builder.add_block(made.parsed(), made.first_id));
      expected.insert(expected.end(), made.records.begin(), made.records.end());
    }
    std::size_t size = builder.expanded_bytes();
    const SharedEntry entry = stored_blocks(std::move(builder), Codec::kLz4);
    const BatchView batch = BatchView::parse(entry.view).value();
    std::vector<std::string> found;
    for (const PositionedRecord record : batch) {
      ASSERT_GE(record.record.origin_timestamp, entry.header().min_origin_timestamp);
      size -= found.emplace_back(record_text(record.record)).size();
    }
    ASSERT_EQ(found, expected);
    ASSERT_EQ(size, 0U);
  }
}

TEST(RowBlocks, AMixedBlockMustMatchItsParts) {
  const auto mixed = [](const std::vector<std::uint8_t>& selectors, const std::vector<std::string>& parts, bool has_tombstones = false) {
    blocks::MixedBuilder builder;
    for (const std::uint8_t part : selectors) builder.add_row(part, 7);
    for (const std::string& part : parts) builder.add_part(part, has_tombstones);
    return builder.finish();
  };
  const std::string part = block_of({.columns = {""}, .payload = {Piece::cell(0)}}, 1, "a");
  const std::string valid = mixed({0}, {part});
  EXPECT_EQ(valid, std::string("\x81\1\0\0\0\0\7\0\0\0\0\0\0\0\1\0\0\0\1\x34\0\0\0", 23) + part);
  EXPECT_EQ(refusal_of(valid), std::nullopt);
  for (std::size_t size = 0; size < valid.size(); ++size) EXPECT_EQ(refusal_of(valid.substr(0, size)), blocks::ParseError::kMalformed);
  for (const std::string& bytes : {valid + 'x', mixed({0}, {}), mixed({0, 0}, {part}), mixed({0, 1}, {part}), mixed({0}, {part, part}),
                                   mixed({0}, {valid}), mixed({0}, {part}, /*has_tombstones=*/true)})
    EXPECT_EQ(refusal_of(bytes), blocks::ParseError::kMalformed);
  const std::string half = block_of({.columns = {""}, .payload = blocks::Pattern(13'000, Piece::cell(0))}, 1, std::string(1000, 'x'));
  EXPECT_EQ(refusal_of(mixed({0, 1}, {half, half})), blocks::ParseError::kTooLarge);
}

TEST(RowBlocks, AFullBuilderStaysWithinTheLimit) {
  for (const std::size_t size : {std::size_t{0}, std::size_t{120}, blocks::kRowTextBytesMax - 1}) {
    blocks::Builder builder;
    builder.reset({.columns = {"a"}, .key = {{Piece::row(1)}}, .payload = {Piece::literal(std::string(1000, 'x')), Piece::row(1)}});
    for (; !builder.is_full(); builder.end_row()) builder.add(0, CellKind::kQuoted, std::string(size, '\1'));
    std::string bytes;
    builder.finish(bytes);
    EXPECT_EQ(refusal_of(bytes), std::nullopt) << size;
  }
}

// Repair bounds a segment's offsets by its size.
TEST(RowBlocks, EachRowTakesAStoredByte) {
  const std::string bytes = block_of({.columns = {""}}, 100'000, "");
  BatchBuilder builder;
  ASSERT_TRUE(builder.add_block(*blocks::Block::parse(bytes), {}));
  EXPECT_GE(stored_blocks(std::move(builder), Codec::kZstd).header().messages_bytes, 100'000U);
}

TEST(RowBlocks, OnlyAnObjectOfDistinctColumnsIsAPlainRow) {
  const auto shape = [](const char* second, blocks::Pattern payload) {
    return blocks::Template{.columns = {"a", second}, .payload = std::move(payload)};
  };
  EXPECT_TRUE(shape("b", {Piece::row(2)}).is_plain_row());
  EXPECT_FALSE(shape("a", {Piece::row(2)}).is_plain_row());
  EXPECT_FALSE(shape("b", {Piece::row(1)}).is_plain_row());
  EXPECT_TRUE(shape("b", {Piece::literal("["), Piece::row(2), Piece::counter(0)}).has_row_after("["));
  EXPECT_FALSE(shape("b", {Piece::literal("["), Piece::row(2), Piece::cell(0)}).has_row_after("["));
}

}  // namespace
}  // namespace sluice::entry
