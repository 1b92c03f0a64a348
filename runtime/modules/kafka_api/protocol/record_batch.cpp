// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/protocol/record_batch.hpp"

#include <bit>
#include <cstring>

#include <fmt/format.h>
#include <isa-l/crc.h>

#include "core/base/vector_registers.hpp"
#include "core/entry/kafka_batch.hpp"
#include "core/entry/kafka_records.hpp"
#include "runtime/modules/kafka_api/protocol/decompress.hpp"
#include "runtime/modules/kafka_api/protocol/wire.hpp"

namespace sluice::kafka_api {
namespace {

// Field positions of the batch header.
namespace batch_at {
constexpr std::size_t kLength = 8;
constexpr std::size_t kLeaderEpoch = 12;
constexpr std::size_t kMagic = 16;
constexpr std::size_t kCrc = 17;
constexpr std::size_t kAttributes = 21;
constexpr std::size_t kLastOffsetDelta = 23;
constexpr std::size_t kFirstTimestamp = 27;
constexpr std::size_t kMaxTimestamp = 35;
constexpr std::size_t kProducerId = 43;
constexpr std::size_t kProducerEpoch = 51;
constexpr std::size_t kFirstSequence = 53;
constexpr std::size_t kCount = 57;
constexpr std::size_t kRecords = 61;
}  // namespace batch_at

constexpr std::int8_t kBatchMagic = 2;
constexpr int kCodecMask = 0x07;
constexpr int kZstdBatchCodec = 4;
constexpr std::size_t kRefusedRecordsMax = 10'000;
constexpr std::size_t kCompressedRecordsBytesMin = 128;  // above the size of a marker, which must stay uncompressed
constexpr std::int16_t kLogAppendTimeBit = 0x08;
constexpr int kTransactionalBit = 0x10;
constexpr int kControlBit = 0x20;

std::uint32_t batch_crc(Bytes batch) {
  const Bytes covered = batch.subspan(batch_at::kAttributes);
  auto* data = const_cast<unsigned char*>(reinterpret_cast<const unsigned char*>(covered.data()));
  return ~clearing_vector_registers(crc32_iscsi(data, narrow<int>(covered.size()), UINT32_MAX));
}

std::unexpected<Refusal> invalid_batch(std::string message) {
  return refuse(ErrorCode::kInvalidRecord, std::move(message));
}

Outcome<void> check_envelope(Bytes bytes) {
  if (bytes.size() > batch_at::kMagic && load_be<std::int8_t>(&bytes[batch_at::kMagic]) != kBatchMagic)
    return invalid_batch("only record format 2 is supported; upgrade the client");
  if (bytes.size() < batch_at::kRecords || load_be<std::uint32_t>(&bytes[batch_at::kLength]) != bytes.size() - batch_at::kLeaderEpoch)
    return invalid_batch("a partition of a Produce request must hold exactly one whole batch");
  if (load_be<std::uint32_t>(&bytes[batch_at::kCrc]) != batch_crc(bytes))
    return refuse(ErrorCode::kCorruptMessage, "the batch does not match its checksum");
  if ((load_be<std::int16_t>(&bytes[batch_at::kAttributes]) & kControlBit) != 0)
    return invalid_batch("a client may not write a control batch");
  return {};
}

Outcome<void> check_header_names(HeadersView headers) {
  for (const HeaderView header : headers) {
    if (is_extended_header_name(header.name))
      return invalid_batch(
          fmt::format("a header name of {} bytes needs feature level 4; run `sluice cluster upgrade`", header.name.size()));
  }
  return {};
}

Outcome<void> check_record_time(std::uint32_t index, TimestampUs time, const DecodeOptions& options) {
  if (!options.before_max && !options.after_max) return {};
  const std::chrono::milliseconds ahead(to_millis(time) - to_millis(options.now));
  const bool is_late = ahead.count() > 0;
  const auto& limit = is_late ? options.after_max : options.before_max;
  if (!limit || std::chrono::abs(ahead) <= *limit) return {};
  return refuse(
      ErrorCode::kInvalidTimestamp,
      fmt::format("the timestamp {0} of record {1} is {2} ms {3} the broker's time; the topic's message.timestamp.{3}.max.ms is {4}",
                  to_millis(time), index, std::chrono::abs(ahead).count(), is_late ? "after" : "before", limit->count()));
}

Outcome<void> add_records(client::AppendBatch& out, Bytes records, std::uint32_t count, std::int64_t first_time,
                          const DecodeOptions& options) {
  out.reserve(entry::kEntryHeaderBytes + records.size() + std::min<std::size_t>(count, records.size() / 7) * entry::kMessageHeaderBytes);
  entry::KafkaRecordReader reader(records, options.first_id, first_time);
  Outcome<void> batch;
  for (std::uint32_t i = 0; i < count; ++i) {
    if (const auto read = reader.next(); !read) return invalid_batch(read.error().message());
    RecordView record = reader.record();
    if (!options.allows_extended_names) {
      if (auto checked = check_header_names(record.headers); !checked) return checked;
    }
    if (!reader.millis())
      return refuse(ErrorCode::kInvalidTimestamp, fmt::format("the timestamp of record {} is out of range; use milliseconds", i));
    if (!reader.has_timestamp()) record.origin_timestamp = options.now;
    Outcome<void> allowed = check_record_time(i, record.origin_timestamp, options);
    if (!record.key && options.needs_keys)
      allowed = invalid_batch(fmt::format("record {} has no key, which a compacted topic requires", i));
    if (!allowed) {
      // As in Kafka, one wrong timestamp decides the code of the batch.
      if (batch || (batch.error().code != allowed.error().code && allowed.error().code == ErrorCode::kInvalidTimestamp)) batch = allowed;
      if (options.refused_records == nullptr || options.refused_records->size() >= kRefusedRecordsMax) return batch;
      options.refused_records->push_back(narrow<std::int32_t>(i));
    }
    const auto added = out.add(record);
    if (!added) return refuse(ErrorCode::kMessageTooLarge, added.error().message());
  }
  if (!reader.at_end()) return invalid_batch("bytes follow the last record of the batch");
  return batch;
}

// Returns nothing for a batch that must be converted. That includes every batch to refuse, because only add_records() names the records.
std::optional<entry::EntryDraft> keep_zstd_batch(Bytes records, std::uint32_t count, std::int64_t first_time,
                                                 const DecodeOptions& options) {
  auto kept = entry::KafkaBatch::build(records, count, first_time, options.first_id);
  if (!kept || (options.needs_keys && !kept->has_all_keys)) return std::nullopt;
  for (const std::int64_t millis : {kept->min_millis, kept->max_millis}) {
    if (!check_record_time(0, TimestampUs(millis * 1000), options)) return std::nullopt;
  }
  if (options.inflated_bytes != nullptr) *options.inflated_bytes += kept->inflated_bytes;
  return std::move(kept->draft);
}

struct BatchFields {
  Offset base;
  Offset next;
  std::int64_t first_time;
  std::int64_t max_time;
  std::int32_t count;
  KafkaCodec codec = KafkaCodec::kNone;
};

// Writes the header and the checksum of a batch whose records are in place.
void store_batch_header(MutableBytes batch, const BatchFields& fields, const EncodeOptions& options) {
  std::byte* const at = batch.data();
  store_be(at, fields.base.value());
  store_be(at + batch_at::kLength, narrow<std::int32_t>(batch.size() - batch_at::kLeaderEpoch));
  store_be(at + batch_at::kLeaderEpoch, options.leader_epoch);
  store_be(at + batch_at::kMagic, kBatchMagic);
  store_be(at + batch_at::kAttributes,
           static_cast<std::int16_t>((options.log_append_time ? kLogAppendTimeBit : 0) | std::to_underlying(fields.codec)));
  store_be(at + batch_at::kLastOffsetDelta, narrow<std::int32_t>(fields.next - fields.base - 1));
  store_be(at + batch_at::kFirstTimestamp, fields.first_time);
  store_be(at + batch_at::kMaxTimestamp, fields.max_time);
  store_be(at + batch_at::kProducerId, std::int64_t{-1});
  store_be(at + batch_at::kProducerEpoch, std::int16_t{-1});
  store_be(at + batch_at::kFirstSequence, std::int32_t{-1});
  store_be(at + batch_at::kCount, fields.count);
  store_be(at + batch_at::kCrc, batch_crc(batch));
}

std::uint64_t to_zigzag(std::int64_t value) {
  return (static_cast<std::uint64_t>(value) << 1) ^ static_cast<std::uint64_t>(value >> 63);
}

// Counts the bytes that RecordEmitter writes.
struct RecordSizer {
  std::size_t size = 0;
  void number(std::int64_t value) { size += static_cast<std::size_t>(std::bit_width(to_zigzag(value) | 1) + 6) / 7; }
  void bytes(Bytes value) { size += value.size(); }
};
struct RecordEmitter {
  std::byte* at;
  void number(std::int64_t value) { at = store_varint(at, to_zigzag(value)); }
  void bytes(Bytes value) { at = std::copy(value.begin(), value.end(), at); }
};

template <typename Out>
void write_record(Out& out, const RecordView& record, std::int64_t time_delta, std::int64_t offset_delta) {
  const auto nullable = [&out](const std::optional<Bytes>& value) {
    out.number(value ? static_cast<std::int64_t>(value->size()) : -1);
    if (value) out.bytes(*value);
  };
  out.number(0);  // attributes
  out.number(time_delta);
  out.number(offset_delta);
  nullable(record.key);
  nullable(record.payload);
  out.number(static_cast<std::int64_t>(record.headers.count()));
  for (const HeaderView header : record.headers) {
    nullable(as_bytes(header.name));
    nullable(header.is_null ? std::nullopt : std::optional(header.value));
  }
}

// One batch at the end of a buffer.
class OpenBatch {
 public:
  OpenBatch(ByteVector& out, Offset base, std::int64_t time)
      : out_(out), start_(out.size()), base_(base), first_time_(time), max_time_(time) {
    out_.resize(start_ + batch_at::kRecords);
  }

  [[nodiscard]] bool can_cover(Offset offset) const { return offset - base_ <= INT32_MAX; }
  [[nodiscard]] std::int64_t first_time() const { return first_time_; }

  // Returns false, and adds nothing, if the buffer would exceed `bytes_max`.
  bool add(const client::LogRecord& record, std::int64_t time, std::size_t bytes_max) {
    const auto offset_delta = static_cast<std::int64_t>(record.offset - base_);
    RecordSizer body;
    write_record(body, record.record, time - first_time_, offset_delta);
    RecordSizer whole = body;
    whole.number(static_cast<std::int64_t>(body.size));
    const std::size_t at = out_.size();
    if (at + whole.size > bytes_max) return false;
    out_.resize(at + whole.size);
    RecordEmitter emitter{&out_[at]};
    emitter.number(static_cast<std::int64_t>(body.size));
    write_record(emitter, record.record, time - first_time_, offset_delta);
    max_time_ = std::max(max_time_, time);
    ++count_;
    return true;
  }

  // Remembers the batch's current end for cut_at_mark().
  void mark(Offset next) { mark_ = {out_.size(), max_time_, count_, next}; }

  // Removes the records after the mark, if there is one. Returns the next offset.
  Offset cut_at_mark(Offset next) {
    if (!mark_) return next;
    out_.resize(mark_->size);
    max_time_ = mark_->max_time;
    count_ = mark_->count;
    return mark_->next;
  }

  [[nodiscard]] bool is_empty() const { return count_ == 0; }
  void discard() { out_.resize(start_); }

  void finish(Offset next, const EncodeOptions& options) {
    store_batch_header(MutableBytes(out_).subspan(start_), {base_, next, first_time_, max_time_, count_}, options);
  }

 private:
  struct Mark {
    std::size_t size;
    std::int64_t max_time;
    std::int32_t count;
    Offset next;
  };

  std::optional<Mark> mark_;
  ByteVector& out_;
  std::size_t start_;
  Offset base_;
  std::int64_t first_time_;
  std::int64_t max_time_;
  std::int32_t count_ = 0;
};

// Records of one append share their log timestamp. `end` is the offset after the records and any gap that follows them.
Offset encode_record_span(ByteVector& out, Offset from, std::span<const client::LogRecord> records, Offset end,
                          const EncodeOptions& options) {
  const auto time_of = [&](const client::LogRecord& record) { return client_millis(record, options.log_append_time); };
  Offset next = from;
  for (std::size_t i = 0; i < records.size();) {
    OpenBatch batch(out, records[i].offset, time_of(records[i]));
    for (; i < records.size(); ++i) {
      const client::LogRecord& record = records[i];
      const std::int64_t time = time_of(record);
      // With the log's time, clients give every record of a batch the same timestamp.
      if (!batch.can_cover(record.offset) || (options.log_append_time && time != batch.first_time())) break;
      if (options.whole_batches && i > 0 && record.timestamp != records[i - 1].timestamp) batch.mark(next);
      const bool is_in_first_batch = record.timestamp == records.front().timestamp;
      const std::size_t bytes_max = std::max(options.bytes_max, is_in_first_batch ? options.first_batch_bytes_max : 0);
      if (!batch.add(record, time, i == 0 && options.at_least_one ? SIZE_MAX : bytes_max)) {
        next = batch.cut_at_mark(next);
        batch.is_empty() ? batch.discard() : batch.finish(next, options);
        return next;
      }
      next = record.offset.next();
    }
    if (i == records.size() && batch.can_cover(end - 1)) next = end;
    batch.finish(next, options);
  }
  if (next < end) OpenBatch(out, end - 1, entry::kNoKafkaTimestamp).finish(end, options);
  return end;
}

}  // namespace

Outcome<ProducedBatch> decode_batch(Bytes bytes, const DecodeOptions& options) {
  if (auto checked = check_envelope(bytes); !checked) return std::unexpected(std::move(checked).error());
  const auto count = load_be<std::int32_t>(&bytes[batch_at::kCount]);
  if (count < 1 || load_be<std::int32_t>(&bytes[batch_at::kLastOffsetDelta]) != count - 1)
    return invalid_batch(fmt::format("the batch's record count {} is invalid or does not match its offsets", count));
  ProducedBatch out;
  if (const auto id = load_be<std::int64_t>(&bytes[batch_at::kProducerId]); id >= 0) {
    out.producer = {id, load_be<std::int16_t>(&bytes[batch_at::kProducerEpoch]), load_be<std::int32_t>(&bytes[batch_at::kFirstSequence])};
    if (out.producer->epoch < 0 || out.producer->first < 0) return invalid_batch("the batch has a producer id, but no epoch or sequence");
  }
  if ((load_be<std::int16_t>(&bytes[batch_at::kAttributes]) & kTransactionalBit) != 0) {
    if (!out.producer) return invalid_batch("the batch is transactional, but has no producer id");
    out.producer->is_transactional = true;
  }
  const auto first_time = load_be<std::int64_t>(&bytes[batch_at::kFirstTimestamp]);
  Bytes records = bytes.subspan(batch_at::kRecords);
  Outcome<std::string> inflated;
  if (const int codec = load_be<std::int16_t>(&bytes[batch_at::kAttributes]) & kCodecMask; codec != 0) {
    if (codec == kZstdBatchCodec && !options.allows_zstd)
      return refuse(ErrorCode::kUnsupportedCompressionType, "zstd needs version 7 of the Produce request; upgrade the client");
    out.codec = static_cast<KafkaCodec>(codec);
    if (codec == kZstdBatchCodec && options.keeps_zstd)
      out.kept = keep_zstd_batch(records, static_cast<std::uint32_t>(count), first_time, options);
    if (out.kept) return out;
    inflated = decompress(codec, records, kInflatedBytesMax);
    if (options.inflated_bytes != nullptr) *options.inflated_bytes += inflated ? inflated->size() : kInflatedBytesMax;
    if (!inflated) return std::unexpected(std::move(inflated).error());
    records = as_bytes(*inflated);
  }
  auto added = add_records(out.records, records, static_cast<std::uint32_t>(count), first_time, options);
  if (!added) return std::unexpected(std::move(added).error());
  return out;
}

Offset encode_batches(ByteVector& out, Offset from, const client::ReadResult& read, const EncodeOptions& options) {
  const std::span<const client::LogRecord> records = read.records;
  const auto wanted = std::ranges::lower_bound(records, from, {}, &client::LogRecord::offset);
  if (wanted != records.begin() && wanted != records.end()) {
    const std::size_t before = out.size();
    const auto end = std::find_if(wanted, records.end(), [&](const auto& record) { return record.timestamp != wanted->timestamp; });
    const Offset next = encode_record_span(out, from, records, read.next, options);
    if (next > std::prev(end)->offset) return next;
    out.resize(before);
  }
  return encode_record_span(out, from, {wanted, records.end()}, read.next, options);
}

std::size_t forward_batches(ByteVector& out, std::span<const entry::SharedEntry> batches, const EncodeOptions& options) {
  std::size_t count = 0;
  for (const entry::SharedEntry& stored : batches) {
    const entry::EntryHeader& header = stored.header();
    const auto batch = entry::KafkaBatch::of(stored.view);
    const std::size_t start = out.size();
    if (start + batch_at::kRecords + batch.compressed.size() > options.bytes_max && !(count == 0 && options.at_least_one)) break;
    out.resize(start + batch_at::kRecords);
    out.insert(out.end(), batch.compressed.begin(), batch.compressed.end());
    // With the log's time, clients give every record the batch's highest timestamp.
    const BatchFields fields{.base = header.base_offset,
                             .next = header.next_offset,
                             .first_time = batch.base_millis,
                             .max_time = options.log_append_time ? to_millis(header.base_timestamp) : batch.max_millis,
                             .count = narrow<std::int32_t>(header.message_count),
                             .codec = KafkaCodec::kZstd};
    store_batch_header(MutableBytes(out).subspan(start), fields, options);
    ++count;
  }
  return count;
}

void encode_marker(ByteVector& out, Offset offset, std::int32_t leader_epoch) {
  constexpr std::array<std::byte, 4> kCommitKey{std::byte{0}, std::byte{0}, std::byte{0}, std::byte{1}};  // a version and the type
  constexpr std::array<std::byte, 6> kValue{};  // a version and the coordinator's epoch
  client::LogRecord marker{};
  marker.offset = offset;
  marker.record.key = kCommitKey;
  marker.record.payload = kValue;
  const std::size_t start = out.size();
  OpenBatch batch(out, offset, entry::kNoKafkaTimestamp);
  batch.add(marker, entry::kNoKafkaTimestamp, SIZE_MAX);
  batch.finish(offset.next(), {.leader_epoch = leader_epoch});
  store_be(&out[start + batch_at::kAttributes], std::int16_t{kTransactionalBit | kControlBit});
  store_be(&out[start + batch_at::kProducerId], std::int64_t{0});
  store_be(&out[start + batch_at::kProducerEpoch], std::int16_t{0});
  store_be(&out[start + batch_at::kCrc], batch_crc(Bytes(out).subspan(start)));
}

void compress_batches(ByteVector& batches, KafkaCodec codec) {
  if (codec == KafkaCodec::kNone) return;
  std::byte* to = batches.data();
  for (Bytes rest = batches; !rest.empty();) {
    const Bytes batch = rest.first(batch_at::kLeaderEpoch + load_be<std::uint32_t>(&rest[batch_at::kLength]));
    rest = rest.subspan(batch.size());
    const Bytes records = batch.subspan(batch_at::kRecords);
    const bool is_compressed = (load_be<std::int16_t>(&batch[batch_at::kAttributes]) & kCodecMask) != 0;
    const std::string packed =
        is_compressed || records.size() < kCompressedRecordsBytesMin ? std::string() : compress_records(codec, records);
    if (packed.empty() || packed.size() > records.size() - records.size() / 16) {
      std::memmove(to, batch.data(), batch.size());
      to += batch.size();
      continue;
    }
    const std::size_t size = batch_at::kRecords + packed.size();
    std::memmove(to, batch.data(), batch_at::kRecords);
    std::memcpy(to + batch_at::kRecords, as_bytes(packed).data(), packed.size());
    store_be(to + batch_at::kLength, narrow<std::int32_t>(size - batch_at::kLeaderEpoch));
    to[batch_at::kAttributes + 1] |= static_cast<std::byte>(codec);
    store_be(to + batch_at::kCrc, batch_crc({to, size}));
    to += size;
  }
  batches.resize(static_cast<std::size_t>(to - batches.data()));
}

}  // namespace sluice::kafka_api
