// SPDX-License-Identifier: Apache-2.0
#include "core/partition/compacted_block.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "core/partition/compacted_prefix.hpp"
#include "core/partition/errc.hpp"

namespace sluice::partition {
namespace {

constexpr std::size_t kRecordPositionBytes = 16;  // the offset and the log timestamp, which precede each frame

std::unexpected<Error> malformed_block() {
  return fail(Errc::kMalformed, "a block of compacted records is truncated or out of order");
}

}  // namespace

std::size_t block_bytes(const RecordView& record) {
  return kRecordPositionBytes + entry::frame_bytes(record);
}

Result<void> BlockBuilder::add(const entry::PositionedRecord& record) {
  ByteWriter writer(records_);
  writer.put(record.offset.value());
  writer.put(record.timestamp.value());
  return entry::append_message(records_, record.record, {.timestamp = static_cast<std::uint64_t>(record.record.origin_timestamp.value())});
}

ByteVector BlockBuilder::finish(entry::Codec codec) {
  SLUICE_ASSERT(!records_.empty() && records_.size() <= kBlockBytesMax, "a block of {} bytes", records_.size());
  ByteVector compressed(codec == entry::Codec::kNone ? 0 : records_.size());
  const auto size = compressed.empty() ? std::nullopt : entry::compress(codec, records_, compressed);
  ByteVector out;
  ByteWriter writer(out);
  put_op_head(writer, CompactionOp::kBlock);
  writer.put(static_cast<std::uint8_t>(size ? codec : entry::Codec::kNone));
  writer.put(narrow<std::uint32_t>(records_.size()));
  writer.put_bytes(size ? Bytes(compressed).first(*size) : Bytes(records_));
  records_.clear();
  return out;
}

Result<DecodedBlock> decode_block(Bytes body) {
  if (!is_op(body, CompactionOp::kBlock)) return malformed_block();
  ByteReader reader(body.subspan(kOpHeadBytes));
  const auto codec = static_cast<entry::Codec>(reader.get<std::uint8_t>().value_or(0));
  const std::size_t size = reader.get<std::uint32_t>().value_or(0);
  if (!entry::is_known(codec) || size == 0 || size > kBlockBytesMax) return malformed_block();
  const Bytes stored = body.last(reader.remaining());
  const entry::BatchView::Buffer buffer = entry::BatchView::new_buffer(size);
  if (codec == entry::Codec::kNone) {
    if (stored.size() != size) return malformed_block();
    std::ranges::copy(stored, buffer.get());
  } else {
    SLUICE_CHECK(entry::decompress(codec, stored, {buffer.get(), size}));
  }

  DecodedBlock block{{}, buffer};
  Offset next;
  for (Bytes rest(buffer.get(), size); !rest.empty();) {
    if (rest.size() < kRecordPositionBytes) return malformed_block();
    const Offset offset(load_le<std::uint64_t>(rest.data()));
    const TimestampUs timestamp(load_le<std::int64_t>(rest.data() + sizeof(std::uint64_t)));
    SLUICE_TRY(entry::Message message, entry::decode_message(rest.subspan(kRecordPositionBytes)));
    if (offset < next || offset.value() == std::numeric_limits<std::uint64_t>::max() || message.deltas.offset != 0)
      return malformed_block();
    message.record.origin_timestamp = TimestampUs(static_cast<std::int64_t>(message.deltas.timestamp));
    block.records.push_back({offset, timestamp, message.record});
    next = offset.next();
    rest = rest.subspan(kRecordPositionBytes + message.frame_bytes);
  }
  return block;
}

}  // namespace sluice::partition
