// SPDX-License-Identifier: Apache-2.0
// Compresses the input as a batch and reads it back. Then corrupts the entry, repairs its checksums, and decodes it again.
// Input: codec u8 (bit 1: the payload is a Kafka producer's zstd frame with as many records as the higher bits say),
// four times {position u16, mask u8}, payload.
#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "core/base/checksum.hpp"
#include "core/entry/batch.hpp"
#include "core/entry/kafka_batch.hpp"

namespace sluice::entry {
namespace {

constexpr std::size_t kControlBytes = 13;
constexpr std::size_t kFirstSizeField = 144;

BatchView::Buffer capped_buffer(std::size_t size) {
  SLUICE_ASSERT(size <= kEntryBytesMax);
  return BatchView::new_buffer(size);
}

ByteVector round_trip(Codec codec, Bytes payload) {
  RecordView record;
  record.payload = payload;
  BatchBuilder builder;
  for (int i = 0; i < 11; ++i) SLUICE_ASSERT(builder.add(record).has_value());
  EntryStamp stamp{};
  stamp.op = Op(1);
  const SharedEntry entry = std::move(builder).finish(std::nullopt, codec).value().stamp(stamp);
  const BatchView batch = BatchView::parse(EntryView::verify(entry.view.bytes()).value()).value();
  for (const PositionedRecord found : batch) SLUICE_ASSERT(as_text(found.record.payload.value_or(Bytes())) == as_text(payload));
  return {entry.view.bytes().begin(), entry.view.bytes().begin() + entry.header().size};
}

// Returns no bytes if the batch is not kept.
ByteVector keep_kafka_batch(std::uint32_t count, Bytes frame) {
  auto built = KafkaBatch::build(frame, count, 1000, {});
  if (!built) return {};
  EntryStamp stamp{};
  stamp.op = Op(1);
  const SharedEntry entry = std::move(built->draft).stamp(stamp);
  SLUICE_ASSERT(BatchView::parse(EntryView::verify(entry.view.bytes()).value()).has_value());
  return {entry.view.bytes().begin(), entry.view.bytes().begin() + entry.header().size};
}

void store_checksum(std::byte* to, Bytes of) {
  const U128 sum = xxh3_128(of);
  store_le(to, sum.low);
  store_le(to + 8, sum.high);
}

void fuzz(Bytes input) {
  if (input.size() < kControlBytes || input.size() > (1U << 20)) return;
  const Codec codec = (input[0] & std::byte{1}) == std::byte{0} ? Codec::kLz4 : Codec::kZstd;
  ByteVector output(load_le<std::uint16_t>(&input[1]) + 1U);
  const auto direct = decompress(codec, input.subspan(kControlBytes), output);
  SLUICE_ASSERT(direct || direct.error().is(Errc::kBadShape));

  const auto mode = static_cast<std::uint32_t>(input[0]);
  ByteVector bytes =
      (mode & 2) != 0 ? keep_kafka_batch(mode >> 2, input.subspan(kControlBytes)) : round_trip(codec, input.subspan(kControlBytes));
  if (bytes.empty()) return;
  for (std::size_t at = 1; at < kControlBytes; at += 3)
    bytes[kFirstSizeField + load_le<std::uint16_t>(&input[at]) % (bytes.size() - kFirstSizeField)] ^= input[at + 2];
  store_checksum(&bytes[16], Bytes(bytes).subspan(kEntryHeaderBytes));
  store_checksum(bytes.data(), Bytes(bytes).subspan(16, kEntryHeaderBytes - 16));
  bytes.resize(round_up(bytes.size(), kEntryAlignment));
  const auto view = EntryView::verify(bytes);
  if (!view) return;
  const auto batch = BatchView::parse(*view, capped_buffer);
  if (!batch) return;
  std::size_t size = 0;
  for (const PositionedRecord found : *batch) size += frame_bytes(found.record);
  SLUICE_ASSERT(size == std::max(view->header().uncompressed_bytes, view->header().messages_bytes));
}

}  // namespace
}  // namespace sluice::entry

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer sets the name.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  sluice::entry::fuzz({reinterpret_cast<const std::byte*>(data), size});
  return 0;
}
