// SPDX-License-Identifier: Apache-2.0
#include "core/entry/message.hpp"

#include <fmt/format.h>

#include "core/base/mutation.hpp"
#include "core/entry/errc.hpp"
#include "core/entry/frame.hpp"

namespace sluice::entry {

std::size_t record_bytes(const RecordView& record) {
  return (record.key ? record.key->size() : 0) + (record.payload ? record.payload->size() : 0) + record.headers.encoded().size();
}

Result<void> append_message(ByteVector& out, const RecordView& record, FrameDeltas deltas) {
  const std::size_t size = record_bytes(record);
  if (size > kRecordBytesMax) {
    return fail(Errc::kRecordTooLarge, fmt::format("the record has {} bytes; at most {} are allowed", size, kRecordBytesMax));
  }
  const std::size_t begin = out.size();
  out.resize(begin + kMessageHeaderBytes + size);
  store_message(out.data() + begin, record, deltas);
  return {};
}

void store_message(std::byte* at, const RecordView& record, FrameDeltas deltas) {
  const Bytes key = record.key.value_or(Bytes{});
  const Bytes payload = record.payload.value_or(Bytes{});
  const Bytes headers = record.headers.encoded();

  store_le(at + frame::kOffsetDelta, deltas.offset);
  store_le(at + frame::kSchemaId, record.schema_id);
  store_le(at + frame::kTimestampDelta, deltas.timestamp);
  store_le(at + frame::kId, record.id.low);
  store_le(at + frame::kId + 8, record.id.high);
  store_le(at + frame::kKeySize, narrow<std::uint32_t>(key.size()));
  store_le(at + frame::kPayloadSize, narrow<std::uint32_t>(payload.size()));
  store_le(at + frame::kHeadersSize, narrow<std::uint32_t>(headers.size()));
  store_le(at + frame::kFormat, record.format);
  const int flags = (record.key ? frame::kHasKey : 0) | (record.payload ? frame::kHasPayload : 0);
  store_le(at + frame::kFlags, static_cast<std::uint8_t>(flags));
  store_le(at + frame::kReserved, std::uint8_t{0});

  frame::put(frame::put(frame::put(at + kMessageHeaderBytes, key), payload), headers);
}

Result<Message> decode_message(Bytes bytes) {
  if (bytes.size() < kMessageHeaderBytes)
    return fail(Errc::kBadShape, fmt::format("the record frame header is truncated: {} of {} bytes", bytes.size(), kMessageHeaderBytes));
  const frame::Sizes sizes = frame::load_sizes(bytes.data());
  if (sizes.record() > kRecordBytesMax)
    return fail(Errc::kBadShape, fmt::format("the record has {} bytes; at most {} are allowed", sizes.record(), kRecordBytesMax));
  if (sizes.frame() > bytes.size())
    return fail(Errc::kBadShape, fmt::format("the record is truncated: it needs {} bytes and {} remain", sizes.frame(), bytes.size()));
  const auto flags = load_le<std::uint8_t>(bytes.data() + frame::kFlags);
  const auto reserved = load_le<std::uint8_t>(bytes.data() + frame::kReserved);
  const bool known = (flags & ~(frame::kHasKey | frame::kHasPayload)) == 0 && reserved == 0;
  if (!known && !SLUICE_MUTATED(kMessageReservedIgnored)) return fail(Errc::kBadShape, "unknown flags in a message header");
  if ((flags & frame::kHasKey) == 0 && sizes.key != 0) return fail(Errc::kBadShape, "the record has a null key with a non-zero size");
  if ((flags & frame::kHasPayload) == 0 && sizes.payload != 0)
    return fail(Errc::kBadShape, "the record has a null payload with a non-zero size");
  SLUICE_CHECK(HeadersView::parse(bytes.subspan(kMessageHeaderBytes + std::size_t{sizes.key} + sizes.payload, sizes.headers)));
  return frame::decode_checked(bytes.data());
}

}  // namespace sluice::entry
