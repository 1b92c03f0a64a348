// SPDX-License-Identifier: Apache-2.0
#include "core/entry/batch.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/base/checksum.hpp"
#include "core/base/mutation.hpp"
#include "core/entry/block_codec.hpp"
#include "core/entry/frame.hpp"
#include "core/entry/kafka_batch.hpp"
#include "core/entry/row_blocks.hpp"

namespace sluice::entry {
namespace {

using frame::origin_at;
using frame::origin_delta;

// Returns the codec that was used and the compressed frames, or kNone if compression is not worthwhile.
std::pair<Codec, ByteVector> compress_frames(Codec codec, Bytes frames, std::uint32_t count, bool has_blocks) {
  if (codec == Codec::kNone || frames.size() < kCompressBytesMin) return {Codec::kNone, {}};
  const std::size_t size_max = frames.size() - frames.size() / 8;
  const BatchView::Buffer scratch = codec_scratch(size_max);
  auto size = (has_blocks ? compress_blocks : compress)(codec, frames, {scratch.get(), size_max});
  // The format requires a byte per record, so that repair can bound a segment's offsets by its size. zstd can fall below that.
  if (size && *size < count) {
    codec = Codec::kLz4;
    size = compress(codec, frames, {scratch.get(), size_max});
  }
  if (!size || *size < count) return {Codec::kNone, {}};
  return {codec, ByteVector(scratch.get(), scratch.get() + *size)};
}

// Replaces the frames in `bytes` with their compressed form.
void replace_frames(Codec codec, Bytes frames, EntryHeader& header, ByteVector& bytes) {
  const Bytes state = Bytes(bytes).subspan(kEntryHeaderBytes + header.messages_bytes);
  header.codec = codec;
  header.uncompressed_bytes = std::exchange(header.messages_bytes, narrow<std::uint32_t>(frames.size()));
  header.size = narrow<std::uint32_t>(kEntryHeaderBytes + frames.size() + state.size());
  ByteVector compressed;
  compressed.reserve(header.stored_bytes());  // the log's cache counts no spare capacity
  ByteWriter writer(compressed);
  writer.put_zeros(kEntryHeaderBytes);
  writer.put_bytes(frames);
  writer.put_bytes(state);
  bytes = std::move(compressed);
}

}  // namespace

BatchBuilder::BatchBuilder(std::size_t entry_bytes_max) : bytes_max_(std::min(entry_bytes_max, kEntryBytesMax)) {
  bytes_.resize(kEntryHeaderBytes);
}

Result<void> BatchBuilder::add(const RecordView& record) {
  if (has_blocks()) SLUICE_CHECK(expand_blocks());
  return add_frame(record, span_);
}

Result<void> BatchBuilder::add_block(const blocks::Block& block, U128 first_id) {
  SLUICE_CHECK(check_block(block));
  const std::size_t expanded = expanded_bytes_ + block.expanded_bytes();
  const std::size_t limit = std::min<std::size_t>(bytes_max_, blocks::kExpandedBytesMax);
  if ((!has_blocks() && (count_ != 0 || flags_ != 0)) || kEntryHeaderBytes + expanded > limit ||
      bytes_.size() + block.bytes().size() > limit)
    return fail(Errc::kBatchFull, "the row block does not fit into the batch");
  append_block(bytes_, block, first_id);
  const TimestampUs origin(block.shape().origin_timestamp_us);
  first_origin_ = min_origin_ = count_ == 0 ? origin : std::min(min_origin_, origin);
  span_ = count_ += block.rows();
  expanded_bytes_ = expanded;
  flags_ = flag::kRowBlocks;
  return {};
}

Result<void> BatchBuilder::expand_blocks() {
  SLUICE_TRY(const std::vector<StoredBlock> all, parse_blocks(Bytes(bytes_).subspan(kEntryHeaderBytes), count_));
  BatchBuilder frames(bytes_max_);
  for (const StoredBlock& stored : all) {
    BlockRecords records(stored);
    for (std::uint32_t row = 0; row < stored.block.rows(); ++row) SLUICE_CHECK(frames.add(records.next()));
  }
  *this = std::move(frames);
  return {};
}

void BatchBuilder::import_at(Offset base, bool origin_time) {
  base_ = base;
  flags_ = origin_time ? flag::kImported | flag::kOriginTime : flag::kImported;
}

Result<void> BatchBuilder::add_at(Offset offset, const RecordView& record) {
  if (offset < base_ + span_) return fail(Errc::kBadRecord, fmt::format("the record has offset {}, below {}", offset, base_ + span_));
  if (offset - base_ >= UINT32_MAX) return fail(Errc::kBatchFull, fmt::format("offset {} is too far from the batch at {}", offset, base_));
  return add_frame(record, static_cast<std::uint32_t>(offset - base_));
}

Result<void> BatchBuilder::add_frame(const RecordView& record, std::uint32_t offset_delta) {
  const std::size_t size = frame_bytes(record);
  if (size > bytes_max_ - std::min(bytes_max_, bytes_.size()) && count_ != 0) {
    return fail(Errc::kBatchFull, fmt::format("the record has {} bytes, but the batch has space for only {}", size,
                                              bytes_max_ - std::min(bytes_max_, bytes_.size())));
  }
  if (count_ == 0) first_origin_ = min_origin_ = record.origin_timestamp;
  SLUICE_CHECK(append_message(bytes_, record, {.offset = offset_delta, .timestamp = origin_delta(first_origin_, record.origin_timestamp)}));
  min_origin_ = std::min(min_origin_, record.origin_timestamp);
  ++count_;
  span_ = offset_delta + 1;
  return {};
}

void BatchBuilder::rebase_timestamps() {
  if (min_origin_ == first_origin_) return;
  const std::uint64_t shift = origin_delta(min_origin_, first_origin_);
  for (std::size_t at = kEntryHeaderBytes; at < bytes_.size(); at += frame::load_sizes(bytes_.data() + at).frame()) {
    std::byte* const field = bytes_.data() + at + frame::kTimestampDelta;
    store_le(field, load_le<std::uint64_t>(field) + shift);
  }
  first_origin_ = min_origin_;
}

void BatchBuilder::compress_ahead(Codec codec) {
  if (compressed_.requested == codec && compressed_.count == count_) return;
  rebase_timestamps();
  auto [used, frames] = compress_frames(codec, Bytes(bytes_).subspan(kEntryHeaderBytes), count_, has_blocks());
  compressed_ = {.requested = codec, .count = count_, .codec = used, .frames = std::move(frames)};
}

Result<EntryDraft> BatchBuilder::finish(std::optional<Bytes> source_state, Codec codec) && {
  if (count_ == 0 && !SLUICE_MUTATED(kEmptyBatchTaken)) return fail(Errc::kBatchEmpty, "a batch needs at least one record");
  const std::size_t messages_bytes = bytes_.size() - kEntryHeaderBytes;
  compress_ahead(codec);
  if (source_state) {
    if (source_state->empty() || source_state->size() > kStateSectionBytesMax) {
      return fail(Errc::kStateTooLarge,
                  fmt::format("the source state has {} bytes; 1 to {} are allowed", source_state->size(), kStateSectionBytesMax));
    }
    if (source_state->size() > kEntryBytesMax - bytes_.size())
      return fail(Errc::kBatchFull, "the source state does not fit into the entry");
    bytes_.insert(bytes_.end(), source_state->begin(), source_state->end());
  }
  EntryHeader header;
  header.kind = EntryKind::kMessages;
  header.size = narrow<std::uint32_t>(bytes_.size());
  header.message_count = count_;
  header.messages_bytes = narrow<std::uint32_t>(messages_bytes);
  header.min_origin_timestamp = min_origin_;
  header.flags = flags_;
  if (header.has(flag::kImported)) {
    header.base_offset = base_;
    header.next_offset = base_ + span_;
  }
  if (compressed_.codec != Codec::kNone) replace_frames(compressed_.codec, compressed_.frames, header, bytes_);
  return EntryDraft::complete(header, std::move(bytes_));
}

BatchView::BatchView(const EntryView& entry, Buffer inflated)
    : header_(entry.header()),
      inflated_(std::move(inflated)),
      frames_(inflated_ ? Bytes(inflated_.get(), header_.uncompressed_bytes) : entry.body().first(header_.messages_bytes)),
      state_(entry.body().subspan(header_.messages_bytes)) {}

BatchView::Buffer BatchView::new_buffer(std::size_t size) {
  // Not make_shared: a weak_ptr would keep that memory allocated.
  return std::make_unique_for_overwrite<std::byte[]>(size);
}

Result<BatchView> BatchView::expand(const EntryView& entry, Buffer (*allocate)(std::size_t)) {
  SLUICE_TRY(const BlockEntry parsed, BlockEntry::parse(entry));
  std::size_t size = 0;
  for (const StoredBlock& stored : parsed.blocks) size += stored.block.expanded_bytes();
  BatchView batch(entry, nullptr);
  batch.inflated_ = allocate(size);
  std::byte* to = batch.inflated_.get();
  ByteVector message;
  std::uint32_t index = 0;
  for (const StoredBlock& stored : parsed.blocks) {
    BlockRecords records(stored);
    for (std::uint32_t row = 0; row < stored.block.rows(); ++row) {
      const RecordView& record = records.next();
      message.clear();
      SLUICE_CHECK(append_message(message, record, {index++, origin_delta(entry.header().min_origin_timestamp, record.origin_timestamp)}));
      to = frame::put(to, message);
    }
  }
  batch.frames_ = {batch.inflated_.get(), to};  // `size` is only a bound for typed cells
  return batch;
}

Result<BatchView> BatchView::parse(const EntryView& entry, Buffer (*allocate)(std::size_t)) {
  const EntryHeader& header = entry.header();
  if (header.kind != EntryKind::kMessages)
    return fail(Errc::kBadShape, fmt::format("expected a record batch, found an entry of kind {}", to_string(header.kind)));
  if (header.has(flag::kRowBlocks)) return expand(entry, allocate);
  Buffer inflated;
  if (header.codec != Codec::kNone) {
    inflated = allocate(header.uncompressed_bytes);
    const MutableBytes frames(inflated.get(), header.uncompressed_bytes);
    SLUICE_CHECK(header.has(flag::kKafkaBatch) ? KafkaBatch::expand(entry, frames)
                                               : decompress(header.codec, entry.body().first(header.messages_bytes), frames));
  }
  BatchView batch(entry, std::move(inflated));
  const Bytes frames = batch.frames_;
  std::size_t at = 0;
  std::uint64_t delta_min = 0;
  const std::uint64_t offsets = header.next_offset - header.base_offset;
  for (std::uint32_t i = 0; i < header.message_count; ++i) {
    frame::prefetch_ahead(frames, at);
    SLUICE_TRY(const Message message, decode_message(frames.subspan(at)));
    // The deltas ascend, and the last record has the entry's last offset.
    const std::uint64_t delta_max = offsets - (header.message_count - i);
    if (message.deltas.offset < (i + 1 == header.message_count ? delta_max : delta_min) || message.deltas.offset > delta_max)
      return fail(Errc::kBadShape, fmt::format("record {} of the batch has the wrong offset delta {}", i, message.deltas.offset));
    delta_min = std::uint64_t{message.deltas.offset} + 1;
    at += message.frame_bytes;
  }
  if (at != frames.size() && !SLUICE_MUTATED(kBatchTailIgnored))
    return fail(Errc::kBadShape, fmt::format("{} bytes follow the last message of the batch", frames.size() - at));
  return batch;
}

PositionedRecord BatchView::Iterator::operator*() const {
  Message message = frame::decode_checked(batch_->frames_.data() + at_);
  message.record.origin_timestamp = origin_at(batch_->header_.min_origin_timestamp, message.deltas.timestamp);
  const TimestampUs timestamp = batch_->header_.has(flag::kOriginTime) ? message.record.origin_timestamp : batch_->header_.base_timestamp;
  return {batch_->header_.base_offset + message.deltas.offset, timestamp, message.record};
}

BatchView::Iterator& BatchView::Iterator::operator++() {
  frame::prefetch_ahead(batch_->frames_, at_);
  at_ += frame::load_sizes(batch_->frames_.data() + at_).frame();
  ++index_;
  return *this;
}

BatchView::Iterator BatchView::from(Offset offset) const {
  Iterator at = begin();
  if (offset >= header_.next_offset) return end();
  while ((*at).offset < offset) ++at;
  return at;
}

std::optional<Bytes> BatchView::source_state() const {
  if (state_.empty()) return std::nullopt;
  return state_;
}

}  // namespace sluice::entry
