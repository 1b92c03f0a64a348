// SPDX-License-Identifier: Apache-2.0
#include "core/entry/kafka_batch.hpp"

#include <algorithm>
#include <array>
#include <bit>

#include <fmt/format.h>

#include "core/entry/block_codec.hpp"
#include "core/entry/frame.hpp"
#include "core/entry/kafka_records.hpp"

namespace sluice::entry {
namespace {

constexpr std::size_t kKafkaRecordsBytesMax = 8U << 20;  // RFC 8878 recommends that every decoder accepts a window of this size
constexpr std::uint16_t kKafkaZstdFlags = flag::kKafkaBatch | flag::kProducerZstd;

// The zstd frame format of RFC 8878.
namespace zstd_frame {
constexpr std::size_t kDescriptorAt = 4;
constexpr std::size_t kContentSizeAt = 6;  // in a stored frame
constexpr std::size_t kStoredHeaderBytes = 10;
constexpr std::size_t kBlockBytesMax = 128U << 10;
constexpr unsigned kChecksumBit = 0x04;
constexpr unsigned kSingleSegmentBit = 0x20;
constexpr unsigned kFourByteContentSize = 0x80;

// Returns the blocks and any checksum. The frame must have been decompressed without an error.
Bytes after_header(Bytes frame) {
  constexpr std::array<std::size_t, 4> kDictionaryIdBytes{0, 1, 2, 4};
  constexpr std::array<std::size_t, 4> kContentSizeBytes{0, 2, 4, 8};
  const auto descriptor = static_cast<unsigned>(frame[kDescriptorAt]);
  // A single segment has no window descriptor, but at least one byte of content size.
  const std::size_t one_byte = (descriptor & kSingleSegmentBit) == 0 || descriptor >> 6 == 0 ? 1 : 0;
  return frame.subspan(kDescriptorAt + 1 + one_byte + kDictionaryIdBytes.at(descriptor & 3) + kContentSizeBytes.at(descriptor >> 6));
}

// Producers omit the content size. With it, a consumer allocates its buffer once. The window covers all the content.
void put_header(ByteWriter& out, Bytes frame, std::size_t content_bytes) {
  const auto window_log = static_cast<unsigned>(std::bit_width(std::max(content_bytes, kBlockBytesMax) - 1));
  out.put_bytes(frame.first(kDescriptorAt));
  out.put(static_cast<std::uint8_t>(kFourByteContentSize | (static_cast<unsigned>(frame[kDescriptorAt]) & kChecksumBit)));
  out.put(static_cast<std::uint8_t>((window_log - 10) << 3));
  out.put(narrow<std::uint32_t>(content_bytes));
}
}  // namespace zstd_frame

// libzstd decodes a block differently near the end of its output. With this much spare space it never does, so a reader accepts every
// frame that the writer accepted.
constexpr std::size_t kInflateSpareBytes = 2 * zstd_frame::kBlockBytesMax + 1024;

struct InflatedRecords {
  std::shared_ptr<std::byte[]> owner;
  Bytes bytes;
};

std::optional<InflatedRecords> inflate_records(Bytes compressed, std::size_t bytes_max) {
  auto buffer = codec_scratch(bytes_max + kInflateSpareBytes);
  const auto size = decompress_zstd_blocks(compressed, {buffer.get(), bytes_max + kInflateSpareBytes});
  if (!size || *size > bytes_max) return std::nullopt;
  const Bytes bytes(buffer.get(), *size);
  return InflatedRecords{std::move(buffer), bytes};
}

struct RecordSurvey {
  std::size_t frames_bytes = 0;
  std::int64_t min_millis = INT64_MAX;
  std::int64_t max_millis = INT64_MIN;
  bool has_all_keys = true;
};

std::optional<RecordSurvey> survey_records(Bytes records, std::uint32_t count, std::int64_t base_millis) {
  RecordSurvey survey;
  KafkaRecordReader reader(records, {}, base_millis);
  for (std::uint32_t i = 0; i < count; ++i) {
    if (!reader.next() || !reader.has_timestamp()) return std::nullopt;
    const std::size_t size = record_bytes(reader.record());
    if (size > kRecordBytesMax) return std::nullopt;
    const std::int64_t millis = reader.millis().value_or(0);
    survey.frames_bytes += kMessageHeaderBytes + size;
    survey.min_millis = std::min(survey.min_millis, millis);
    survey.max_millis = std::max(survey.max_millis, millis);
    survey.has_all_keys = survey.has_all_keys && reader.record().key;
  }
  return reader.at_end() && reader.is_canonical() ? std::optional(survey) : std::nullopt;
}

std::unexpected<Error> kafka_batch_mismatch(const EntryHeader& header) {
  return fail(Errc::kBadShape, fmt::format("the Kafka batch does not expand to the declared {} records in {} bytes", header.message_count,
                                           header.uncompressed_bytes));
}

}  // namespace

std::optional<KafkaBatchDraft> KafkaBatch::build(Bytes compressed, std::uint32_t count, std::int64_t base_millis, U128 first_id) {
  auto records = inflate_records(compressed, kCodecScratchBytes - kInflateSpareBytes);
  if (!records) records = inflate_records(compressed, kKafkaRecordsBytesMax);
  if (!records || count == 0) return std::nullopt;
  const Bytes blocks = zstd_frame::after_header(compressed);
  const auto survey = survey_records(records->bytes, count, base_millis);
  if (!survey) return std::nullopt;
  // The rules for every compressed batch.
  const std::size_t body_bytes = kKafkaBatchPrefixBytes + zstd_frame::kStoredHeaderBytes + blocks.size();
  if (body_bytes < count || body_bytes >= survey->frames_bytes || survey->frames_bytes > kEntryBytesMax - kEntryHeaderBytes)
    return std::nullopt;

  EntryHeader header;
  header.kind = EntryKind::kMessages;
  header.codec = Codec::kZstd;
  header.flags = kKafkaZstdFlags;
  header.size = narrow<std::uint32_t>(kEntryHeaderBytes + body_bytes);
  header.message_count = count;
  header.messages_bytes = narrow<std::uint32_t>(body_bytes);
  header.uncompressed_bytes = narrow<std::uint32_t>(survey->frames_bytes);
  header.min_origin_timestamp = known_origin(survey->min_millis * 1000);
  ByteVector bytes;
  bytes.reserve(header.stored_bytes());
  ByteWriter out(bytes);
  out.put_zeros(kEntryHeaderBytes);
  out.put(first_id);
  out.put(base_millis);
  out.put(survey->max_millis);
  zstd_frame::put_header(out, compressed, records->bytes.size());
  out.put_bytes(blocks);
  return KafkaBatchDraft{.draft = EntryDraft::complete(header, std::move(bytes)),
                         .min_millis = survey->min_millis,
                         .max_millis = survey->max_millis,
                         .inflated_bytes = records->bytes.size(),
                         .has_all_keys = survey->has_all_keys};
}

KafkaBatch KafkaBatch::of(const EntryView& entry) {
  const Bytes body = entry.body().first(entry.header().messages_bytes);
  return {.first_id = {load_le<std::uint64_t>(body.data()), load_le<std::uint64_t>(&body[8])},
          .base_millis = load_le<std::int64_t>(&body[16]),
          .max_millis = load_le<std::int64_t>(&body[24]),
          .compressed = body.subspan(kKafkaBatchPrefixBytes)};
}

Result<void> KafkaBatch::expand(const EntryView& entry, MutableBytes frames) {
  const EntryHeader& header = entry.header();
  const KafkaBatch batch = of(entry);
  if (batch.compressed.size() < zstd_frame::kStoredHeaderBytes) return kafka_batch_mismatch(header);
  const std::size_t size = load_le<std::uint32_t>(&batch.compressed[zstd_frame::kContentSizeAt]);
  const auto records = size <= kKafkaRecordsBytesMax ? inflate_records(batch.compressed, size) : std::nullopt;
  if (!records) return kafka_batch_mismatch(header);
  KafkaRecordReader reader(records->bytes, batch.first_id, batch.base_millis);
  for (std::uint32_t i = 0; i < header.message_count; ++i) {
    SLUICE_CHECK(reader.next());
    const RecordView& record = reader.record();
    const std::size_t frame_size = frame_bytes(record);
    if (frame_size > frames.size() || !reader.has_timestamp()) return kafka_batch_mismatch(header);
    store_message(frames.data(), record, {i, frame::origin_delta(header.min_origin_timestamp, record.origin_timestamp)});
    frames = frames.subspan(frame_size);
  }
  if (!frames.empty() || !reader.at_end()) return kafka_batch_mismatch(header);
  return {};
}

}  // namespace sluice::entry
