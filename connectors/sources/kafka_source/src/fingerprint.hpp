// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include <librdkafka/rdkafka.h>

namespace sluice::kafka {

inline constexpr std::int64_t kNoOffset = -1;

// Identifies one Kafka record. The hash is stored, so its definition must not change.
struct Sample {
  std::int64_t offset = kNoOffset;
  std::uint32_t hash = 0;  // FNV-1a of the timestamp, key and value

  [[nodiscard]] static Sample of(const rd_kafka_message_t& record);
  [[nodiscard]] bool exists() const { return offset != kNoOffset; }
  friend bool operator==(const Sample&, const Sample&) = default;
};

// Identifies a partition's log by one record, or by two records with no other between them. The second one matters if a recreated topic
// has a transaction marker at the offset of the first.
struct Fingerprint {
  Sample first{};
  Sample second{};

  // True if the log is a different one. `found` is the first record that Kafka returns from `first.offset` on. Compaction and retention
  // only remove records, so they never cause a contradiction.
  [[nodiscard]] bool is_contradicted_by(const Sample& found) const;
  friend bool operator==(const Fingerprint&, const Fingerprint&) = default;
};

}  // namespace sluice::kafka
