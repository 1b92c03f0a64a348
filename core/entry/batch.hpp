// SPDX-License-Identifier: Apache-2.0
// A batch: the body of a kMessages entry. Frames, then an optional last section with the state of the source that made them.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "core/base/bytes.hpp"
#include "core/base/result.hpp"
#include "core/entry/entry.hpp"
#include "core/entry/message.hpp"
#include "core/entry/record.hpp"

namespace sluice::blocks {
class Block;
}

namespace sluice::entry {

// Encodes records straight into the bytes that will be stored. One owner, any thread; used up by finish().
class BatchBuilder {
 public:
  // `entry_bytes_max` bounds header + frames + state section.
  explicit BatchBuilder(std::size_t entry_bytes_max = kEntryBytesMax);

  // Copies the record. Errors: entry.record_too_large, entry.batch_full; the batch is unchanged then.
  [[nodiscard]] Result<void> add(const RecordView& record);
  // Makes this an imported batch, which a partition accepts only while it ends at `base`. Call it first, and then use add_at().
  void import_at(Offset base, bool origin_time);
  // As add(). Offsets must ascend from the base. Also fails with entry.batch_full if the batch would span 2^32 offsets.
  [[nodiscard]] Result<void> add_at(Offset offset, const RecordView& record);
  // Copies a row block. Needs feature level 4, and a batch without frames. A later add() expands the blocks to frames.
  // Errors: entry.batch_full, and those of check_block(); the batch is unchanged then.
  [[nodiscard]] Result<void> add_block(const blocks::Block& block, U128 first_id);
  [[nodiscard]] bool has_blocks() const { return (flags_ & flag::kRowBlocks) != 0; }
  [[nodiscard]] std::size_t expanded_bytes() const { return has_blocks() ? expanded_bytes_ : bytes(); }
  void reserve(std::size_t bytes) { bytes_.reserve(bytes); }

  [[nodiscard]] std::uint32_t count() const { return count_; }
  [[nodiscard]] bool empty() const { return count_ == 0; }
  [[nodiscard]] std::size_t bytes() const { return bytes_.size(); }  // of the entry so far

  // Does the compression of finish() now. The work is lost if a record is added, or if finish() gets another codec.
  void compress_ahead(Codec codec);
  // Compresses the frames with `codec`, unless they are too small or would shrink by less than an eighth.
  // Errors: entry.batch_empty, entry.state_too_large, entry.batch_full (no room for the state).
  [[nodiscard]] Result<EntryDraft> finish(std::optional<Bytes> source_state = std::nullopt, Codec codec = Codec::kNone) &&;

 private:
  struct Compressed {
    Codec requested = Codec::kNone;
    std::uint32_t count = 0;
    Codec codec = Codec::kNone;  // kNone if compression is not worthwhile
    ByteVector frames{};
  };

  [[nodiscard]] Result<void> add_frame(const RecordView& record, std::uint32_t offset_delta);
  void rebase_timestamps();
  [[nodiscard]] Result<void> expand_blocks();

  std::size_t bytes_max_;
  ByteVector bytes_;
  std::uint32_t count_ = 0;
  std::size_t expanded_bytes_ = 0;  // of the blocks
  std::uint32_t span_ = 0;          // one past the last offset delta
  std::uint16_t flags_ = 0;
  Offset base_;
  TimestampUs first_origin_;
  TimestampUs min_origin_;
  Compressed compressed_;
};

struct PositionedRecord {
  Offset offset;
  TimestampUs timestamp;  // of the log
  RecordView record;
};

// The messages of a verified kMessages entry. Every frame was checked by parse(), so iteration cannot fail. Views live as long as the
// entry's bytes, or for a compressed entry as long as inflated().
class BatchView {
 public:
  class Iterator {
   public:
    Iterator(const BatchView* batch, std::size_t at, std::uint32_t index) : batch_(batch), at_(at), index_(index) {}
    [[nodiscard]] PositionedRecord operator*() const;
    Iterator& operator++();
    friend bool operator==(const Iterator& a, const Iterator& b) { return a.index_ == b.index_; }

   private:
    const BatchView* batch_;
    std::size_t at_;
    std::uint32_t index_;
  };

  using Buffer = std::shared_ptr<std::byte[]>;
  [[nodiscard]] static Buffer new_buffer(std::size_t size);

  // Decompresses the entry and expands its row blocks or Kafka records, into memory from `allocate`. Errors: entry.bad_shape,
  // entry.bad_record.
  [[nodiscard]] static Result<BatchView> parse(const EntryView& entry, Buffer (*allocate)(std::size_t) = new_buffer);
  // Skips decompression and checks. `inflated` comes from an earlier parse() of the same entry, which has no row blocks.
  [[nodiscard]] static BatchView from_inflated(const EntryView& entry, Buffer inflated) { return {entry, std::move(inflated)}; }
  // The decompressed or expanded frames; null if the entry holds them as they are.
  [[nodiscard]] const Buffer& inflated() const { return inflated_; }

  [[nodiscard]] Iterator begin() const { return {this, 0, 0}; }
  [[nodiscard]] Iterator end() const { return {this, frames_.size(), header_.message_count}; }
  // From the first message at or after `offset`.
  [[nodiscard]] Iterator from(Offset offset) const;
  [[nodiscard]] std::uint32_t count() const { return header_.message_count; }
  [[nodiscard]] Offset base_offset() const { return header_.base_offset; }
  [[nodiscard]] Offset next_offset() const { return header_.next_offset; }
  [[nodiscard]] std::optional<Bytes> source_state() const;

 private:
  BatchView(const EntryView& entry, Buffer inflated);
  [[nodiscard]] static Result<BatchView> expand(const EntryView& entry, Buffer (*allocate)(std::size_t));

  EntryHeader header_;
  Buffer inflated_;
  Bytes frames_;
  Bytes state_;
};

}  // namespace sluice::entry
