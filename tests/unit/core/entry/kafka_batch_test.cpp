// SPDX-License-Identifier: Apache-2.0
#include "core/entry/kafka_batch.hpp"

#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "core/base/checksum.hpp"
#include "core/entry/batch.hpp"

namespace sluice::entry {
namespace {

using namespace std::string_view_literals;

// The worked example of docs/internals/log-format.md. The second record is 2 ms older, and has a key, no value and a null header.
constexpr std::string_view kExampleRecords =
    "\x10\0\0\0\x01\x04hi\0"
    "\x14\0\x03\x02\x02k\x01\x02\x02h\x01"sv;
constexpr std::string_view kStreamedFrameHeader = "\x28\xb5\x2f\xfd\0\x58"sv;

std::string raw_zstd_frame(std::string_view content, std::string_view header = kStreamedFrameHeader) {
  const std::size_t block = (content.size() << 3) | 1;
  return std::string(header) + static_cast<char>(block) + static_cast<char>(block >> 8) + static_cast<char>(block >> 16) +
         std::string(content);
}

std::optional<KafkaBatchDraft> build_kafka_batch(const std::string& frame, std::uint32_t count = 2, std::int64_t base_millis = 1000) {
  return KafkaBatch::build(as_bytes(frame), count, base_millis, {7, 9});
}

SharedEntry stamp_kafka_batch(KafkaBatchDraft built) {
  EntryStamp stamp{};
  stamp.op = Op(1);
  stamp.base_offset = Offset(40);
  return std::move(built.draft).stamp(stamp);
}

TEST(KafkaBatch, StoresTheWorkedExample) {
  auto built = build_kafka_batch(raw_zstd_frame(kExampleRecords)).value();
  EXPECT_EQ(built.min_millis, 998);
  EXPECT_EQ(built.max_millis, 1000);
  EXPECT_FALSE(built.has_all_keys);
  const SharedEntry entry = stamp_kafka_batch(std::move(built));
  const auto prefix = "\x07\0\0\0\0\0\0\0\x09\0\0\0\0\0\0\0\xe8\x03\0\0\0\0\0\0\xe8\x03\0\0\0\0\0\0"sv;
  EXPECT_EQ(as_text(entry.view.body()), std::string(prefix) + raw_zstd_frame(kExampleRecords, "\x28\xb5\x2f\xfd\x80\x38\x14\0\0\0"sv));
  EXPECT_EQ(entry.header().uncompressed_bytes, 106U);
  EXPECT_EQ(entry.header().min_origin_timestamp, TimestampUs(998'000));
}

TEST(KafkaBatch, ReadsAsOrdinaryRecords) {
  const SharedEntry entry = stamp_kafka_batch(build_kafka_batch(raw_zstd_frame(kExampleRecords)).value());
  const BatchView batch = BatchView::parse(EntryView::verify(entry.view.bytes()).value()).value();
  const RecordView first = (*batch.begin()).record;
  EXPECT_EQ(first.id, (U128{7, 9}));
  EXPECT_FALSE(first.key);
  EXPECT_EQ(as_text(first.payload.value()), "hi");
  EXPECT_EQ(first.origin_timestamp, TimestampUs(1'000'000));
  const RecordView second = (*batch.from(Offset(41))).record;
  EXPECT_EQ(second.id, (U128{8, 9}));
  EXPECT_EQ(as_text(second.key.value()), "k");
  EXPECT_FALSE(second.payload);
  EXPECT_EQ(second.origin_timestamp, TimestampUs(998'000));
  EXPECT_EQ((*second.headers.begin()).name, "h");
  EXPECT_TRUE((*second.headers.begin()).is_null);
}

TEST(KafkaBatch, EveryFormOfFrameHeaderIsStoredAlike) {
  const SharedEntry expected = stamp_kafka_batch(build_kafka_batch(raw_zstd_frame(kExampleRecords)).value());
  for (const std::string_view rest :
       {"\x20\x14"sv, "\x21\0\x14"sv, "\x03\x58\0\0\0\0"sv, "\x80\x58\x14\0\0\0"sv, "\xe0\x14\0\0\0\0\0\0\0"sv}) {
    const std::string frame = raw_zstd_frame(kExampleRecords, "\x28\xb5\x2f\xfd" + std::string(rest));
    EXPECT_EQ(stamp_kafka_batch(build_kafka_batch(frame).value()).header(), expected.header());
  }
}

TEST(KafkaBatch, LeavesUnusualAndInvalidRecordsToTheCaller) {
  const std::string frame = raw_zstd_frame(kExampleRecords);
  for (const std::uint32_t count : {0U, 1U, 3U}) EXPECT_FALSE(build_kafka_batch(frame, count)) << count;
  for (const std::int64_t millis : {std::int64_t{-1}, std::int64_t{1}, INT64_MAX})
    EXPECT_FALSE(build_kafka_batch(frame, 2, millis)) << millis;
  for (std::size_t size = 0; size < frame.size(); ++size) EXPECT_FALSE(build_kafka_batch(frame.substr(0, size))) << size;
  EXPECT_FALSE(build_kafka_batch(frame + raw_zstd_frame("")));
  const std::string second(kExampleRecords.substr(9));
  EXPECT_FALSE(build_kafka_batch(raw_zstd_frame(std::string("\x10\x01\0\0\x01\x04hi\0"sv) + second))) << "an attribute";
  EXPECT_FALSE(build_kafka_batch(raw_zstd_frame(std::string("\x12\0\x80\0\0\x01\x04hi\0"sv) + second))) << "a padded varint";
}

TEST(KafkaBatch, ABlockAbove128KiBIsNotKept) {
  const std::string first = std::string("\x90\x80\x10\0\0\0\x01\x80\x80\x10"sv) + std::string(128U << 10, 'x') + '\0';
  const std::string records = first + std::string(kExampleRecords.substr(9));
  EXPECT_FALSE(build_kafka_batch(raw_zstd_frame(records)));
  const std::string two_blocks = std::string(kStreamedFrameHeader) + std::string("\0\0\x10"sv) + records.substr(0, 128U << 10);
  EXPECT_TRUE(build_kafka_batch(raw_zstd_frame(records.substr(128U << 10), two_blocks)));
}

TEST(KafkaBatch, ABlockThatExpandsBeyond128KiBIsNotKept) {
  const auto bytes24 = [](std::size_t n) {
    return std::string{static_cast<char>(n), static_cast<char>(n >> 8), static_cast<char>(n >> 16)};
  };
  // A raw block has the start of a value of 128 KiB. The one sequence of a compressed block repeats its next byte.
  const auto frame_with = [&](std::size_t raw_bytes) {
    const std::string raw = std::string("\x90\x80\x10\0\0\0\x01\x80\x80\x10"sv) + std::string(raw_bytes, 'x');
    const std::string literals = std::string("x\0"sv) + std::string(kExampleRecords.substr(9));
    const std::size_t match_above_baseline = (128U << 10) - raw_bytes - 1 - 65539;
    const std::string block = static_cast<char>(literals.size() << 3) + literals + std::string("\x01\x54\x01\0\x34"sv) +
                              bytes24(match_above_baseline | (1U << 16));
    return std::string(kStreamedFrameHeader) + bytes24(raw.size() << 3) + raw + bytes24((block.size() << 3) | 5) + block;
  };
  EXPECT_TRUE(build_kafka_batch(frame_with(12)));
  EXPECT_FALSE(build_kafka_batch(frame_with(11)));
}

TEST(KafkaBatch, AnEmptyCompressedBlockIsNotKept) {
  const auto frame_after = [](std::string_view block) {
    return raw_zstd_frame(kExampleRecords, std::string(kStreamedFrameHeader) + std::string(block));
  };
  EXPECT_TRUE(build_kafka_batch(frame_after("\0\0\0"sv))) << "an empty raw block";
  EXPECT_FALSE(build_kafka_batch(frame_after("\x04\0\0"sv)));
}

TEST(KafkaBatch, AWrongUncompressedSizeIsAnError) {
  const SharedEntry entry = stamp_kafka_batch(build_kafka_batch(raw_zstd_frame(kExampleRecords)).value());
  for (const std::uint32_t size : {105U, 107U}) {
    ByteVector bytes(entry.view.bytes().begin(), entry.view.bytes().end());
    store_le(&bytes[164], size);
    const U128 identity = xxh3_128(Bytes(bytes).subspan(16, kEntryHeaderBytes - 16));
    store_le(bytes.data(), identity.low);
    store_le(&bytes[8], identity.high);
    EXPECT_TRUE(BatchView::parse(EntryView::verify(bytes).value()).error().is(Errc::kBadShape)) << size;
  }
}

}  // namespace
}  // namespace sluice::entry
