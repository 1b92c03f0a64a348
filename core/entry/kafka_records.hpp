// SPDX-License-Identifier: Apache-2.0
// Reads the records of a Kafka record batch (format 2) after decompression.
#pragma once

#include <cstdint>
#include <optional>

#include "core/base/bytes.hpp"
#include "core/base/result.hpp"
#include "core/entry/record.hpp"

namespace sluice::entry {

inline constexpr std::int64_t kNoKafkaTimestamp = -1;

// Stores Kafka's timestamp 0 as one microsecond, which reads back as 0 and does not mean unknown.
[[nodiscard]] constexpr TimestampUs known_origin(std::int64_t micros) {
  return TimestampUs(micros == 0 ? 1 : micros);
}

// Reads untrusted bytes. One owner, any thread.
class KafkaRecordReader {
 public:
  // The records get consecutive ids. `base_millis` is the batch's base timestamp.
  KafkaRecordReader(Bytes records, U128 first_id, std::int64_t base_millis)
      : rest_(records), base_millis_(base_millis), first_id_(first_id) {}

  // Moves to the next record, whose offset delta must be its index. Errors: entry.bad_record; the reader is unusable then.
  [[nodiscard]] Result<void> next();
  // Valid until the next call of next(). The origin timestamp is 0 unless has_timestamp().
  [[nodiscard]] const RecordView& record() const { return record_; }
  // The record's timestamp, or nothing if it is out of range as microseconds.
  [[nodiscard]] std::optional<std::int64_t> millis() const { return millis_; }
  [[nodiscard]] bool has_timestamp() const { return millis_ && *millis_ != kNoKafkaTimestamp; }

  [[nodiscard]] bool at_end() const { return rest_.empty(); }
  // Whether the records so far have no attributes and no padded varint, so that every client reads them alike.
  [[nodiscard]] bool is_canonical() const { return is_canonical_; }

 private:
  Bytes rest_;
  std::int64_t base_millis_;
  U128 first_id_;
  std::uint32_t index_ = 0;
  RecordView record_;
  std::optional<std::int64_t> millis_;
  Headers headers_;
  bool is_canonical_ = true;
};

}  // namespace sluice::entry
