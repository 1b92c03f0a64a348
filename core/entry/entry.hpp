// SPDX-License-Identifier: Apache-2.0
// The entry: the replicated operation. The bytes acknowledged, shipped, stored and served are the same bytes, and they never change.
// docs/internals/log-format.md, "Entry".
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/entry/codec.hpp"
#include "core/entry/errc.hpp"
#include "core/entry/limits.hpp"

namespace sluice::entry {

enum class EntryKind : std::uint8_t {
  kMessages = 1,        // a batch, see batch.hpp
  kPartitionOp = 2,     // consumer offsets, epochs, trims: the body belongs to core/partition
  kCatalogCommand = 3,  // the body belongs to core/metadata
  kGap = 4,             // offsets [base_offset, next_offset) will never hold a message; no body
  kTransactionEnd = 5,  // takes one offset, like Kafka's marker; the body belongs to core/partition. Needs feature level 5.
};
[[nodiscard]] std::string_view to_string(EntryKind kind);

inline constexpr std::uint32_t kEntryMagic = 0x45434C53;  // "SLCE"
inline constexpr std::uint32_t kEntryRelease = 1;

namespace flag {
inline constexpr std::uint16_t kMustSync = 1u << 0;        // acknowledged only after a sync
inline constexpr std::uint16_t kFirstOfSegment = 1u << 1;  // the primary decided to roll before this entry
inline constexpr std::uint16_t kHasClient = 1u << 2;       // client and request are set
inline constexpr std::uint16_t kHasProducer = 1u << 3;     // client and request hold a Kafka producer's id, epoch and first sequence
// The next two need feature level 3.
inline constexpr std::uint16_t kImported = 1u << 4;    // the writer chose the offsets; a batch may skip some before each record
inline constexpr std::uint16_t kOriginTime = 1u << 5;  // readers get each record's origin timestamp as its log timestamp
// Needs feature level 4. The batch holds row blocks instead of frames.
inline constexpr std::uint16_t kRowBlocks = 1u << 6;
// Needs feature level 4. These bits hold Kafka's number of the codec that the batch's producer used.
inline constexpr unsigned kProducerCodecShift = 7;
inline constexpr std::uint16_t kProducerCodec = 7u << kProducerCodecShift;
inline constexpr std::uint16_t kProducerZstd = 4u << kProducerCodecShift;
// Needs feature level 5. The batch belongs to its producer's open transaction.
inline constexpr std::uint16_t kTransactional = 1u << 10;
// Needs feature level 6. The batch holds a Kafka producer's compressed records instead of frames; see kafka_batch.hpp.
inline constexpr std::uint16_t kKafkaBatch = 1u << 11;
inline constexpr std::uint16_t kAll = kMustSync | kFirstOfSegment | kHasClient | kHasProducer | kImported | kOriginTime | kRowBlocks |
                                      kProducerCodec | kTransactional | kKafkaBatch;
}  // namespace flag

// Identifies a batch of an idempotent Kafka producer. No field is negative.
struct ProducerSequence {
  std::int64_t id = 0;
  std::int16_t epoch = 0;
  std::int32_t first = 0;  // sequences count records and wrap at 2^31
  bool is_transactional = false;
};

struct EntryHeader {
  U128 identity;       // XXH3-128 of the rest of the header, which holds body_checksum: one name for the whole entry
  U128 body_checksum;  // XXH3-128 of the body
  U128 parent;         // identity of the entry before, root_identity() for op 1
  ClientId client;
  std::uint32_t size = 0;  // header + body, without padding
  GroupId group;
  Incarnation incarnation;
  Op op;      // from 1
  Op commit;  // the primary's commit when it prepared this entry; < op
  RequestNumber request;
  Offset base_offset;
  Offset next_offset;
  TimestampUs base_timestamp;        // of every message in it; strictly increasing in a group
  TimestampUs min_origin_timestamp;  // messages only
  std::uint32_t message_count = 0;
  std::uint32_t messages_bytes = 0;  // frames at the start of the body; what follows is the state section
  View view;                         // in which it was first prepared; never restamped
  std::uint32_t release = kEntryRelease;
  EntryKind kind = EntryKind::kPartitionOp;
  Codec codec = Codec::kNone;
  std::uint16_t flags = 0;
  std::uint32_t uncompressed_bytes = 0;  // of the frames; 0 if the codec is kNone

  [[nodiscard]] bool has(std::uint16_t bit) const { return (flags & bit) != 0; }
  // Requires flag::kHasProducer.
  [[nodiscard]] ProducerSequence producer() const {
    return {static_cast<std::int64_t>(client.low), static_cast<std::int16_t>(client.high), static_cast<std::int32_t>(request.value()),
            has(flag::kTransactional)};
  }
  // False for an operation. A read by offset returns only the entries that take offsets.
  [[nodiscard]] bool takes_offsets() const { return next_offset > base_offset; }
  [[nodiscard]] std::size_t stored_bytes() const { return round_up(size, kEntryAlignment); }
  // The entry's size once its frames are decompressed.
  [[nodiscard]] std::size_t inflated_bytes() const {
    return codec == Codec::kNone ? stored_bytes() : round_up(std::size_t{size} - messages_bytes + uncompressed_bytes, kEntryAlignment);
  }
  // What the entry counts towards the byte limit of a read by offset.
  [[nodiscard]] std::size_t read_bytes(bool forwards_kafka_batches) const {
    return forwards_kafka_batches && has(flag::kKafkaBatch) ? stored_bytes() : inflated_bytes();
  }
  friend bool operator==(const EntryHeader&, const EntryHeader&) = default;
};

// The parent of op 1: ties a chain to its group and incarnation.
[[nodiscard]] U128 root_identity(GroupId group, Incarnation incarnation);

// Decodes and verifies the header at the start of untrusted bytes (identity, magic, sizes, known kind, codec and flags, reserved zero,
// fields that belong together). The body is not looked at. Errors: entry.truncated (fewer than kEntryHeaderBytes), entry.damaged
// (identity), entry.bad_shape, entry.newer_release.
[[nodiscard]] Result<EntryHeader> decode_entry_header(Bytes bytes);
// The same for a walk over many, into one place. After an error `out` holds nothing of use.
[[nodiscard]] Result<void> decode_entry_header(Bytes bytes, EntryHeader& out);

// A verified entry: a decoded header and views into bytes that somebody else keeps alive.
class EntryView {
 public:
  EntryView() = default;
  // Verifies exactly one entry: `bytes` is header, body and zero padding, and nothing else. Errors as decode_entry_header, and
  // entry.truncated or entry.bad_shape (trailing bytes), entry.damaged (body).
  [[nodiscard]] static Result<EntryView> verify(Bytes bytes);
  // Verifies the entry at the start of `bytes`, whatever follows it.
  [[nodiscard]] static Result<EntryView> verify_front(Bytes bytes);
  // The same in two steps, for a walk over many that looks at the header first. After an error the view holds nothing of use.
  [[nodiscard]] Result<void> take_header(Bytes bytes) { return decode_entry_header(bytes, header_); }
  // `bytes` begin where those of take_header() did.
  [[nodiscard]] Result<void> take_body(Bytes bytes);

  [[nodiscard]] const EntryHeader& header() const { return header_; }
  [[nodiscard]] Bytes bytes() const { return bytes_; }  // stored form, padding included
  [[nodiscard]] Bytes body() const { return bytes_.subspan(kEntryHeaderBytes, header_.size - kEntryHeaderBytes); }

 private:
  friend class EntryDraft;
  EntryView(const EntryHeader& header, Bytes bytes) : header_(header), bytes_(bytes) {}

  EntryHeader header_;
  Bytes bytes_;
};

// An entry and what keeps its bytes alive. Cheap to copy, immutable, any thread.
struct SharedEntry {
  EntryView view;
  std::shared_ptr<const void> owner;

  [[nodiscard]] const EntryHeader& header() const { return view.header(); }
};

// Its place in the log, given by the primary.
struct EntryStamp {
  GroupId group;
  Incarnation incarnation;
  Op op;
  U128 parent;
  Op commit;
  View view;
  Offset base_offset;
  TimestampUs timestamp;
  bool must_sync = true;
  bool first_of_segment = false;
};

// An entry before it has a place: body complete and hashed. Made on any thread, stamped once on the primary's shard.
class EntryDraft {
 public:
  // An operation with an opaque body (kPartitionOp, kCatalogCommand, kTransactionEnd). Errors: entry.body_too_large, entry.bad_shape (empty
  // body).
  [[nodiscard]] static Result<EntryDraft> operation(EntryKind kind, Bytes body);
  // Offsets [stamp.base_offset, next) are skipped for ever.
  [[nodiscard]] static EntryDraft gap(Offset next);
  // A gap that a partition accepts only while it ends at `from`. Requires from < next.
  [[nodiscard]] static EntryDraft imported_gap(Offset from, Offset next);
  // Copies a verified entry so that it can be stamped again. Keeps its client and request, and does not rehash the body.
  [[nodiscard]] static EntryDraft copy_of(const EntryView& entry);

  // Whose request it is; for the client table.
  void set_request(ClientId client, RequestNumber request);
  // For a batch without set_request().
  void set_producer(ProducerSequence producer);
  // See flag::kProducerCodec.
  void set_producer_codec(std::uint8_t codec);

  // What stamp() gives is not set yet.
  [[nodiscard]] const EntryHeader& header() const { return header_; }
  [[nodiscard]] EntryKind kind() const { return header_.kind; }
  [[nodiscard]] std::uint32_t message_count() const { return header_.message_count; }
  [[nodiscard]] std::size_t stored_bytes() const { return header_.stored_bytes(); }
  // The offset that follows the entry if it starts at `base`.
  [[nodiscard]] Offset next_offset(Offset base) const;

  // Writes the header and gives up the bytes. Hashes the header only. The stamp is checked by assertion: it is the primary's own.
  [[nodiscard]] SharedEntry stamp(const EntryStamp& stamp) &&;

 private:
  friend class BatchBuilder;
  friend struct KafkaBatch;
  // Hashes the body and pads it.
  [[nodiscard]] static EntryDraft complete(EntryHeader header, ByteVector bytes);
  EntryDraft(EntryHeader header, ByteVector bytes) : header_(header), bytes_(std::move(bytes)) {}

  EntryHeader header_;  // stamp() sets the offsets, unless the entry is a gap or imported
  ByteVector bytes_;    // kEntryHeaderBytes of room, body, padding
};

}  // namespace sluice::entry
