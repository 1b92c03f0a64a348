// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "core/base/checksum.hpp"
#include "core/base/random.hpp"
#include "core/entry/batch.hpp"

namespace sluice::entry {
namespace {

class Compression : public testing::TestWithParam<Codec> {
 protected:
  static SharedEntry build(const std::vector<std::string>& payloads, Codec codec = GetParam()) {
    BatchBuilder builder;
    for (const std::string& payload : payloads) {
      RecordView record;
      record.payload = as_bytes(payload);
      EXPECT_TRUE(builder.add(record));
    }
    EntryStamp stamp{};
    stamp.op = Op(1);
    return std::move(builder).finish(as_bytes("state"), codec).value().stamp(stamp);
  }

  // Returns the entry with another uncompressed size and a valid header checksum.
  static ByteVector declaring(const SharedEntry& entry, std::uint32_t uncompressed_bytes) {
    ByteVector bytes(entry.view.bytes().begin(), entry.view.bytes().end());
    store_le(bytes.data() + 164, uncompressed_bytes);
    const U128 identity = xxh3_128(Bytes(bytes).subspan(16, kEntryHeaderBytes - 16));
    store_le(bytes.data(), identity.low);
    store_le(bytes.data() + 8, identity.high);
    return bytes;
  }

  const std::vector<std::string> lines_{"first", std::string(5000, 'x'), "", "last"};
};

TEST_P(Compression, RoundTripsRecordsAndLeavesTheStateUncompressed) {
  for (const auto& payloads : {lines_, std::vector{std::string(kRecordBytesMax, 'y')}}) {
    const SharedEntry entry = build(payloads);
    const EntryView view = EntryView::verify(entry.view.bytes()).value();
    EXPECT_EQ(view.header().codec, GetParam());
    EXPECT_EQ(view.header().inflated_bytes(), build(payloads, Codec::kNone).header().stored_bytes());
    EXPECT_LT(view.header().stored_bytes() * 10, view.header().inflated_bytes());
    EXPECT_EQ(as_text(view.body().subspan(view.header().messages_bytes)), "state");
    const BatchView batch = BatchView::parse(view).value();
    std::vector<std::string> read;
    for (const PositionedRecord found : batch) read.emplace_back(as_text(found.record.payload.value_or(Bytes())));
    EXPECT_TRUE(read == payloads);
  }
}

TEST_P(Compression, AheadOfTimeGivesTheSameEntry) {
  const auto entry = [&](std::size_t ahead_after, Codec ahead) {
    BatchBuilder builder;
    for (std::size_t i = 0; i < lines_.size(); ++i) {
      RecordView record;
      record.payload = as_bytes(lines_[i]);
      record.origin_timestamp = TimestampUs(100 - static_cast<std::int64_t>(i));
      EXPECT_TRUE(builder.add(record));
      if (i == ahead_after) builder.compress_ahead(ahead);
    }
    EntryStamp stamp{};
    stamp.op = Op(1);
    const SharedEntry stamped = std::move(builder).finish(as_bytes("state"), GetParam()).value().stamp(stamp);
    return std::string(as_text(stamped.view.bytes()));
  };
  const std::string expected = entry(lines_.size(), Codec::kNone);
  for (std::size_t after = 0; after < lines_.size(); ++after) {
    for (const Codec codec : {Codec::kNone, Codec::kLz4, Codec::kZstd}) EXPECT_TRUE(entry(after, codec) == expected) << after;
  }
}

TEST_P(Compression, StoresTinyAndIncompressibleBatchesAsTheyAre) {
  SeededRandom random(1);
  std::string noise(5000, ' ');
  for (char& byte : noise) byte = static_cast<char>(random.next());
  for (const std::string& payload : {std::string(100, 'x'), noise})
    EXPECT_EQ(build({payload}).header(), build({payload}, Codec::kNone).header());
}

TEST_P(Compression, DoesNotDependOnEarlierBatches) {
  const SharedEntry first = build(lines_);
  EXPECT_EQ(build({std::string(300'000, 'x')}).header().codec, GetParam());
  EXPECT_EQ(build(lines_).header(), first.header());
}

TEST_P(Compression, KeepsAStoredBytePerRecord) {
  const SharedEntry entry = build(std::vector<std::string>(20'000));
  EXPECT_NE(entry.header().codec, Codec::kNone);
  EXPECT_GE(entry.header().messages_bytes, 20'000U);
  EXPECT_TRUE(BatchView::parse(entry.view));
}

TEST_P(Compression, RejectsAnExcessiveSizeBeforeDecompressing) {
  for (const std::uint32_t size : {0U, 64U << 20, 0xffffffffU}) {
    const auto header = decode_entry_header(declaring(build(lines_), size));
    ASSERT_FALSE(header) << size;
    EXPECT_EQ(header.error().code(), "entry.bad_shape");
  }
}

TEST_P(Compression, RejectsDataThatDiffersFromItsDeclaredSize) {
  const SharedEntry entry = build(lines_);
  for (const std::uint32_t size : {entry.header().uncompressed_bytes - 1, entry.header().uncompressed_bytes + 1}) {
    const ByteVector bytes = declaring(entry, size);
    EXPECT_FALSE(BatchView::parse(EntryView::verify(bytes).value())) << size;
  }
  ByteVector output(entry.header().uncompressed_bytes);
  for (std::size_t size = 0; size <= entry.view.body().size(); ++size)
    EXPECT_EQ(decompress(GetParam(), entry.view.body().first(size), output).has_value(), size == entry.header().messages_bytes) << size;
}

INSTANTIATE_TEST_SUITE_P(Codecs, Compression, testing::Values(Codec::kLz4, Codec::kZstd),
                         [](const auto& test) { return std::string(to_string(test.param)); });

}  // namespace
}  // namespace sluice::entry
