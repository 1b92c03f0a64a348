// SPDX-License-Identifier: Apache-2.0
#include "core/entry/entry.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "core/base/checksum.hpp"
#include "core/base/mutation.hpp"
#include "core/entry/state_section.hpp"

namespace sluice::entry {
namespace {

// Field positions of the entry header.
namespace at {
constexpr std::size_t kIdentity = 0;
constexpr std::size_t kBodyChecksum = 16;
constexpr std::size_t kParent = 32;
constexpr std::size_t kClient = 48;
constexpr std::size_t kMagic = 64;
constexpr std::size_t kSize = 68;
constexpr std::size_t kGroup = 72;
constexpr std::size_t kIncarnation = 80;
constexpr std::size_t kOp = 88;
constexpr std::size_t kCommit = 96;
constexpr std::size_t kRequest = 104;
constexpr std::size_t kBaseOffset = 112;
constexpr std::size_t kNextOffset = 120;
constexpr std::size_t kBaseTimestamp = 128;
constexpr std::size_t kMinOriginTimestamp = 136;
constexpr std::size_t kMessageCount = 144;
constexpr std::size_t kMessagesBytes = 148;
constexpr std::size_t kView = 152;
constexpr std::size_t kRelease = 156;
constexpr std::size_t kKind = 160;
constexpr std::size_t kCodec = 161;
constexpr std::size_t kFlags = 162;
constexpr std::size_t kUncompressedBytes = 164;  // reserved in an uncompressed entry
constexpr std::size_t kReserved = 168;
}  // namespace at

void store_u128(std::byte* to, U128 value) {
  store_le(to, value.low);
  store_le(to + 8, value.high);
}
U128 load_u128(const std::byte* from) {
  return {load_le<std::uint64_t>(from), load_le<std::uint64_t>(from + 8)};
}

// Without a way out in the middle, so that it takes many bytes at a time.
bool all_zero(Bytes bytes) {
  std::byte any{0};
  for (const std::byte b : bytes) any |= b;
  return any == std::byte{0};
}

U128 header_identity(const std::byte* header) {
  return xxh3_128({header + at::kBodyChecksum, kEntryHeaderBytes - at::kBodyChecksum});
}

void encode_header(std::byte* to, EntryHeader& header) {
  store_u128(to + at::kBodyChecksum, header.body_checksum);
  store_u128(to + at::kParent, header.parent);
  store_u128(to + at::kClient, header.client);
  store_le(to + at::kMagic, kEntryMagic);
  store_le(to + at::kSize, header.size);
  store_le(to + at::kGroup, header.group.value());
  store_le(to + at::kIncarnation, header.incarnation.value());
  store_le(to + at::kOp, header.op.value());
  store_le(to + at::kCommit, header.commit.value());
  store_le(to + at::kRequest, header.request.value());
  store_le(to + at::kBaseOffset, header.base_offset.value());
  store_le(to + at::kNextOffset, header.next_offset.value());
  store_le(to + at::kBaseTimestamp, header.base_timestamp.value());
  store_le(to + at::kMinOriginTimestamp, header.min_origin_timestamp.value());
  store_le(to + at::kMessageCount, header.message_count);
  store_le(to + at::kMessagesBytes, header.messages_bytes);
  store_le(to + at::kView, header.view.value());
  store_le(to + at::kRelease, header.release);
  store_le(to + at::kKind, static_cast<std::uint8_t>(header.kind));
  store_le(to + at::kCodec, static_cast<std::uint8_t>(header.codec));
  store_le(to + at::kFlags, header.flags);
  store_le(to + at::kUncompressedBytes, header.uncompressed_bytes);
  std::memset(to + at::kReserved, 0, kEntryHeaderBytes - at::kReserved);
  header.identity = header_identity(to);
  store_u128(to + at::kIdentity, header.identity);
}

void load_header(const std::byte* from, EntryHeader& out) {
  out.identity = load_u128(from + at::kIdentity);
  out.body_checksum = load_u128(from + at::kBodyChecksum);
  out.parent = load_u128(from + at::kParent);
  out.client = load_u128(from + at::kClient);
  out.size = load_le<std::uint32_t>(from + at::kSize);
  out.group = GroupId{load_le<std::uint64_t>(from + at::kGroup)};
  out.incarnation = Incarnation{load_le<std::uint64_t>(from + at::kIncarnation)};
  out.op = Op{load_le<std::uint64_t>(from + at::kOp)};
  out.commit = Op{load_le<std::uint64_t>(from + at::kCommit)};
  out.request = RequestNumber{load_le<std::uint64_t>(from + at::kRequest)};
  out.base_offset = Offset{load_le<std::uint64_t>(from + at::kBaseOffset)};
  out.next_offset = Offset{load_le<std::uint64_t>(from + at::kNextOffset)};
  out.base_timestamp = TimestampUs{load_le<std::int64_t>(from + at::kBaseTimestamp)};
  out.min_origin_timestamp = TimestampUs{load_le<std::int64_t>(from + at::kMinOriginTimestamp)};
  out.message_count = load_le<std::uint32_t>(from + at::kMessageCount);
  out.messages_bytes = load_le<std::uint32_t>(from + at::kMessagesBytes);
  out.view = View{load_le<std::uint32_t>(from + at::kView)};
  out.release = load_le<std::uint32_t>(from + at::kRelease);
  out.kind = static_cast<EntryKind>(load_le<std::uint8_t>(from + at::kKind));
  out.codec = static_cast<Codec>(load_le<std::uint8_t>(from + at::kCodec));
  out.flags = load_le<std::uint16_t>(from + at::kFlags);
  out.uncompressed_bytes = load_le<std::uint32_t>(from + at::kUncompressedBytes);
}

// Caps the memory that a reader allocates for the batch.
Result<void> check_compressed_sizes(const EntryHeader& h) {
  if (h.message_count <= h.messages_bytes && h.messages_bytes < h.uncompressed_bytes && h.inflated_bytes() <= kEntryBytesMax) return {};
  return fail(Errc::kBadShape, fmt::format("invalid compressed batch: {} records in {} bytes that decompress to {}; the limit is {} bytes",
                                           h.message_count, h.messages_bytes, h.uncompressed_bytes, kEntryBytesMax));
}

bool is_valid_kafka_batch(const EntryHeader& h) {
  return h.codec == Codec::kZstd && (h.flags & flag::kProducerCodec) == flag::kProducerZstd && h.messages_bytes > kKafkaBatchPrefixBytes &&
         !h.has(flag::kRowBlocks | flag::kImported | flag::kOriginTime);
}

// The fields that belong together, by kind. The offsets of a kind that holds no messages stand still.
Result<void> check_shape(const EntryHeader& h) {
  const std::size_t body = h.size - kEntryHeaderBytes;
  if (h.op.value() == 0 || h.commit >= h.op)
    return fail(Errc::kBadShape, fmt::format("invalid entry header: op {} with commit {}", h.op, h.commit));
  if (h.next_offset < h.base_offset)
    return fail(Errc::kBadShape, fmt::format("invalid entry header: offsets {} to {}", h.base_offset, h.next_offset));
  if (h.has(flag::kHasProducer)) {
    const bool in_range = h.client.low <= INT64_MAX && h.client.high <= INT16_MAX && h.request.value() <= INT32_MAX;
    if (!in_range || h.has(flag::kHasClient) || h.kind != EntryKind::kMessages)
      return fail(Errc::kBadShape, "the entry has an invalid producer id, epoch or sequence");
  } else if (!h.has(flag::kHasClient) && (h.client != ClientId{} || h.request.value() != 0))
    return fail(Errc::kBadShape, "the entry has a client or request number but no client flag");
  if (h.has(flag::kTransactional) && !h.has(flag::kHasProducer)) return fail(Errc::kBadShape, "a transactional batch has no producer");
  const std::uint64_t offsets = h.next_offset - h.base_offset;
  if (h.has(flag::kRowBlocks) && (h.kind != EntryKind::kMessages || h.has(flag::kImported | flag::kOriginTime)))
    return fail(Errc::kBadShape, "only an ordinary batch can hold row blocks");
  if (h.has(flag::kKafkaBatch) && !is_valid_kafka_batch(h)) return fail(Errc::kBadShape, "the entry is not a valid Kafka batch");
  if (h.kind == EntryKind::kMessages) {
    const std::size_t record_bytes_min = h.has(flag::kRowBlocks) ? 1 : kMessageHeaderBytes;
    const std::size_t frames = h.codec == Codec::kNone ? h.messages_bytes : h.uncompressed_bytes;
    const bool plausible = h.message_count != 0 && h.message_count <= kEntryBytesMax / kMessageHeaderBytes && h.messages_bytes <= body &&
                           frames / record_bytes_min >= h.message_count;
    const bool covers = h.has(flag::kImported) ? offsets >= h.message_count && offsets <= UINT32_MAX : offsets == h.message_count;
    if (!plausible || !covers) {
      return fail(Errc::kBadShape, fmt::format("inconsistent batch header: {} records in {} of {} bytes over {} offsets", h.message_count,
                                               h.messages_bytes, body, offsets));
    }
    if (body - h.messages_bytes > kStateSectionBytesMax)
      return fail(Errc::kBadShape, fmt::format("the source state is too large: {} bytes", body - h.messages_bytes));
    return h.codec == Codec::kNone ? Result<void>() : check_compressed_sizes(h);
  }
  if (h.codec != Codec::kNone || h.message_count != 0 || h.messages_bytes != 0 || h.min_origin_timestamp.value() != 0)
    return fail(Errc::kBadShape, "the entry is not a batch but has batch fields set");
  const bool gap = h.kind == EntryKind::kGap;
  if (gap ? body != 0 || offsets == 0 : body == 0 || offsets != (h.kind == EntryKind::kTransactionEnd ? 1 : 0)) {
    return fail(Errc::kBadShape,
                fmt::format("inconsistent entry header: a {} of {} bytes over {} offsets", to_string(h.kind), body, offsets));
  }
  return {};
}

}  // namespace

std::string_view to_string(EntryKind kind) {
  switch (kind) {
    case EntryKind::kMessages:
      return "messages";
    case EntryKind::kPartitionOp:
      return "partition_op";
    case EntryKind::kCatalogCommand:
      return "catalog_command";
    case EntryKind::kGap:
      return "gap";
    case EntryKind::kTransactionEnd:
      return "transaction_end";
  }
  return "unknown";
}

U128 root_identity(GroupId group, Incarnation incarnation) {
  std::array<std::byte, 16> bytes;
  store_le(bytes.data(), group.value());
  store_le(bytes.data() + 8, incarnation.value());
  return xxh3_128(bytes);
}

Result<EntryHeader> decode_entry_header(Bytes bytes) {
  Result<EntryHeader> out;
  if (auto decoded = decode_entry_header(bytes, *out); !decoded) return fail(std::move(decoded).error());
  return out;
}

Result<void> decode_entry_header(Bytes bytes, EntryHeader& header) {
  if (bytes.size() < kEntryHeaderBytes)
    return fail(Errc::kTruncated, fmt::format("the entry header is truncated: {} of {} bytes", bytes.size(), kEntryHeaderBytes));
  const std::byte* const from = bytes.data();
  if (load_le<std::uint32_t>(from + at::kMagic) != kEntryMagic) return fail(Errc::kDamaged, "no entry header found (wrong magic number)");
  load_header(from, header);
  if (header_identity(from) != header.identity && !SLUICE_MUTATED(kHeaderChecksumIgnored))
    return fail(Errc::kDamaged, "the entry header does not match its checksum");
  if (header.release == 0 || header.release > kEntryRelease)
    return fail(Errc::kNewerRelease,
                fmt::format("the entry has format version {}; this release supports up to {}", header.release, kEntryRelease));
  if (!is_known(header.codec)) return fail(Errc::kNewerRelease, fmt::format("unknown codec {}", static_cast<unsigned>(header.codec)));
  if (header.kind < EntryKind::kMessages || header.kind > EntryKind::kTransactionEnd)
    return fail(Errc::kNewerRelease, fmt::format("unknown entry kind {}", static_cast<unsigned>(header.kind)));
  if ((header.flags & ~flag::kAll) != 0 && !SLUICE_MUTATED(kUnknownFlagsIgnored))
    return fail(Errc::kNewerRelease, fmt::format("unknown entry flags {:#x}", header.flags));
  const std::size_t reserved = header.codec == Codec::kNone ? at::kUncompressedBytes : at::kReserved;
  if (!SLUICE_MUTATED(kReservedBytesIgnored) && !all_zero({from + reserved, kEntryHeaderBytes - reserved}))
    return fail(Errc::kNewerRelease, "reserved bytes of the entry header are not zero");
  if (header.size < kEntryHeaderBytes || header.size > kEntryBytesMax)
    return fail(Errc::kBadShape, fmt::format("invalid entry size: {} bytes", header.size));
  return check_shape(header);
}

Result<EntryView> EntryView::verify_front(Bytes bytes) {
  EntryView out;
  SLUICE_CHECK(out.take_header(bytes));
  SLUICE_CHECK(out.take_body(bytes));
  return out;
}

Result<void> EntryView::take_body(Bytes bytes) {
  const std::size_t stored = header_.stored_bytes();
  if (stored > bytes.size())
    return fail(Errc::kTruncated, fmt::format("the entry is truncated: it needs {} bytes and {} remain", stored, bytes.size()));
  const bool intact = xxh3_128(bytes.subspan(kEntryHeaderBytes, header_.size - kEntryHeaderBytes)) == header_.body_checksum;
  if (!intact && !SLUICE_MUTATED(kBodyChecksumIgnored)) return fail(Errc::kDamaged, "the entry's body does not match its checksum");
  if (!SLUICE_MUTATED(kPaddingIgnored) && !all_zero(bytes.subspan(header_.size, stored - header_.size)))
    return fail(Errc::kDamaged, "the entry's padding is not zero");
  bytes_ = bytes.first(stored);
  return {};
}

Result<EntryView> EntryView::verify(Bytes bytes) {
  SLUICE_TRY(EntryView view, verify_front(bytes));
  if (view.bytes().size() != bytes.size() && !SLUICE_MUTATED(kTrailingBytesIgnored))
    return fail(Errc::kBadShape, fmt::format("{} bytes follow the entry", bytes.size() - view.bytes().size()));
  return view;
}

EntryDraft EntryDraft::complete(EntryHeader header, ByteVector bytes) {
  header.body_checksum = xxh3_128(Bytes(bytes).subspan(kEntryHeaderBytes));
  bytes.resize(header.stored_bytes());
  return EntryDraft(header, std::move(bytes));
}

Result<EntryDraft> EntryDraft::operation(EntryKind kind, Bytes body) {
  SLUICE_ASSERT(kind != EntryKind::kMessages && kind != EntryKind::kGap, "kind {}", to_string(kind));
  if (body.empty()) return fail(Errc::kBadShape, "the operation has an empty body");
  if (body.size() > kEntryBytesMax - kEntryHeaderBytes)
    return fail(Errc::kBodyTooLarge,
                fmt::format("the operation has {} bytes; at most {} are allowed", body.size(), kEntryBytesMax - kEntryHeaderBytes));
  EntryHeader header;
  header.kind = kind;
  header.size = narrow<std::uint32_t>(kEntryHeaderBytes + body.size());
  ByteVector bytes;
  bytes.reserve(header.stored_bytes());
  bytes.resize(kEntryHeaderBytes);
  bytes.insert(bytes.end(), body.begin(), body.end());
  return complete(header, std::move(bytes));
}

EntryDraft EntryDraft::gap(Offset next) {
  EntryHeader header;
  header.kind = EntryKind::kGap;
  header.size = kEntryHeaderBytes;
  header.next_offset = next;
  return complete(header, ByteVector(kEntryHeaderBytes));
}

EntryDraft EntryDraft::imported_gap(Offset from, Offset next) {
  EntryDraft draft = gap(next);
  draft.header_.base_offset = from;
  draft.header_.flags |= flag::kImported;
  return draft;
}

Offset EntryDraft::next_offset(Offset base) const {
  if (header_.kind == EntryKind::kGap) return header_.next_offset;
  if (header_.kind == EntryKind::kTransactionEnd) return base.next();
  return base + (header_.has(flag::kImported) ? header_.next_offset - header_.base_offset : header_.message_count);
}

EntryDraft EntryDraft::copy_of(const EntryView& entry) {
  EntryHeader header = entry.header();
  header.flags &= static_cast<std::uint16_t>(~(flag::kMustSync | flag::kFirstOfSegment));
  return {header, ByteVector(entry.bytes().begin(), entry.bytes().end())};
}

Result<EntryDraft> copy_without_state(const EntryView& batch) {
  EntryHeader header = batch.header();
  header.size = narrow<std::uint32_t>(kEntryHeaderBytes + header.messages_bytes);
  header.body_checksum = xxh3_128(batch.body().first(header.messages_bytes));
  const Bytes kept = batch.bytes().first(header.size);
  ByteVector bytes(kept.begin(), kept.end());
  bytes.resize(header.stored_bytes());
  encode_header(bytes.data(), header);
  SLUICE_TRY(const EntryView shortened, EntryView::verify(bytes));
  return EntryDraft::copy_of(shortened);
}

void EntryDraft::set_request(ClientId client, RequestNumber request) {
  header_.client = client;
  header_.request = request;
  header_.flags |= flag::kHasClient;
}

void EntryDraft::set_producer(ProducerSequence producer) {
  header_.client = {narrow<std::uint64_t>(producer.id), narrow<std::uint64_t>(producer.epoch)};
  header_.request = RequestNumber(narrow<std::uint64_t>(producer.first));
  header_.flags |= flag::kHasProducer;
  if (producer.is_transactional) header_.flags |= flag::kTransactional;
}

void EntryDraft::set_producer_codec(std::uint8_t codec) {
  header_.flags |= static_cast<std::uint16_t>((codec << flag::kProducerCodecShift) & flag::kProducerCodec);
}

SharedEntry EntryDraft::stamp(const EntryStamp& stamp) && {
  SLUICE_ASSERT(stamp.op.value() != 0 && stamp.commit < stamp.op, "op {} commit {}", stamp.op, stamp.commit);
  header_.group = stamp.group;
  header_.incarnation = stamp.incarnation;
  header_.op = stamp.op;
  header_.parent = stamp.parent;
  header_.commit = stamp.commit;
  header_.view = stamp.view;
  header_.next_offset = next_offset(stamp.base_offset);
  header_.base_offset = stamp.base_offset;
  const bool gap = header_.kind == EntryKind::kGap;
  SLUICE_ASSERT(gap ? header_.next_offset > header_.base_offset : header_.next_offset >= header_.base_offset,
                "invalid entry header: offsets {} to {}", header_.base_offset, header_.next_offset);
  header_.base_timestamp = stamp.timestamp;
  if (stamp.must_sync) header_.flags |= flag::kMustSync;
  if (stamp.first_of_segment) header_.flags |= flag::kFirstOfSegment;
  encode_header(bytes_.data(), header_);
  auto owner = std::make_shared<const ByteVector>(std::move(bytes_));
  const Bytes bytes(*owner);
  return {EntryView(header_, bytes), std::move(owner)};
}

}  // namespace sluice::entry
