// SPDX-License-Identifier: Apache-2.0
// Converts between Kafka's record batches (format 2) and Sluice's records.
#pragma once

#include "core/client/types.hpp"
#include "core/entry/entry.hpp"
#include "runtime/modules/kafka_api/protocol/compress.hpp"
#include "runtime/modules/kafka_api/protocol/types.hpp"

namespace sluice::kafka_api {

inline constexpr std::size_t kInflatedBytesMax = 32U << 20;  // of one batch

// Rounds down, also before 1970.
[[nodiscard]] constexpr std::int64_t to_millis(TimestampUs time) {
  return time.value() / 1000 - (time.value() % 1000 < 0 ? 1 : 0);
}

// The timestamp that Kafka clients see. An origin timestamp of 0 means unknown, so the time of arrival stands in for it.
[[nodiscard]] constexpr std::int64_t client_millis(const client::LogRecord& stored, bool log_append_time) {
  const TimestampUs origin = stored.record.origin_timestamp;
  return to_millis(log_append_time || origin == TimestampUs(0) ? stored.timestamp : origin);
}

struct DecodeOptions {
  U128 first_id{};    // the records get consecutive ids
  TimestampUs now{};  // for records without a timestamp
  bool needs_keys = false;
  std::size_t* inflated_bytes = nullptr;  // if set, grows by the decompression work, also for a batch that is refused
  // How far a record's timestamp may be from `now`.
  std::optional<std::chrono::milliseconds> before_max{};
  std::optional<std::chrono::milliseconds> after_max{};
  bool allows_zstd = true;
  bool allows_extended_names = true;  // of headers
  bool keeps_zstd = false;            // the log may store a zstd batch without converting it
  // If set, receives the indexes of the records that lack a key or are outside the time limits. It stops growing at 10,000.
  std::vector<std::int32_t>* refused_records = nullptr;
};
struct ProducedBatch {
  client::AppendBatch records{};
  std::optional<entry::EntryDraft> kept{};  // replaces `records` if the batch was not converted
  std::optional<entry::ProducerSequence> producer{};
  KafkaCodec codec = KafkaCodec::kNone;
};
// Validates and converts one partition's records of a Produce request, which must be exactly one batch.
[[nodiscard]] Outcome<ProducedBatch> decode_batch(Bytes bytes, const DecodeOptions& options);

struct EncodeOptions {
  std::size_t bytes_max = 0;              // of `out`
  bool at_least_one = true;               // write the first record even if it exceeds the limit
  std::size_t first_batch_bytes_max = 0;  // a higher limit for the records that were appended together with the first one
  bool whole_batches = false;             // after those records, write the records of one append either all or not at all
  bool log_append_time = false;
  std::int32_t leader_epoch = 0;
};
// Appends uncompressed batches with the result of a read at `from`, and returns the first offset that they do not cover. The last batch
// also covers a gap after its records, so that the consumer moves past it. Records before `from` are written only if all the records
// of their append fit.
[[nodiscard]] Offset encode_batches(ByteVector& out, Offset from, const client::ReadResult& read, const EncodeOptions& options);
// Appends whole stored Kafka batches while they fit, and returns their number. Of the limits, only `bytes_max` and `at_least_one` apply.
[[nodiscard]] std::size_t forward_batches(ByteVector& out, std::span<const entry::SharedEntry> batches, const EncodeOptions& options);
// Appends a control batch that commits a transaction at `offset`. Consumers move past it without returning a record.
void encode_marker(ByteVector& out, Offset offset, std::int32_t leader_epoch);
// Compresses the result of the functions above in place. A batch stays as it is if it is compressed or small, or would hardly shrink.
void compress_batches(ByteVector& batches, KafkaCodec codec);

}  // namespace sluice::kafka_api
