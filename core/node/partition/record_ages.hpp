// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "core/base/lifetime.hpp"
#include "core/entry/entry.hpp"
#include "core/node/partition/retention.hpp"

namespace sluice::node {

// Records that arrive already expired stay this long, so that a running consumer receives them. Kafka checks every five minutes.
inline constexpr std::chrono::milliseconds kExpiredOnArrivalStay = std::chrono::seconds(30);

// Supplies retention by record time. The log does not store the highest record timestamp of a segment, so the primary reads the oldest
// records, one read at a time, and stops at the first read with a record that has not expired. The state is only in memory.
class RecordAges {
 public:
  // Offsets of one segment or block, and the highest timestamp of their records.
  struct Range {
    Offset from{};
    Offset to{};
    TimestampUs highest{INT64_MIN};
  };

  // Redates the segments so that judge_retention() finds just those expired whose records all are. Returns the range to read next, if any.
  // `published` is the op of the latest compaction pass.
  [[nodiscard]] std::optional<Range> redate(Retained& partition, std::chrono::milliseconds age, Op published, TimestampUs now);
  // Returns the part of `wanted` that a read at its start covers. Offsets below `gap_end` hold no record. Thread-safe.
  [[nodiscard]] static Result<Range> measure(Range wanted, const std::vector<entry::SharedEntry>& entries, Offset gap_end);
  // Ends the read that redate() asked for. A failed read has no result.
  void on_read(const std::optional<Range>& measured);

  // Guards the callbacks of a read.
  [[nodiscard]] Lifetime& lifetime() { return lifetime_; }

 private:
  Range expired_;                 // all records below its end have expired
  std::optional<Range> waiting_;  // follows `expired_`
  Op published_;
  bool is_reading_ = false;
  Lifetime lifetime_;
};

}  // namespace sluice::node
