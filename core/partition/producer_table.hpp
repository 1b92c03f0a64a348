// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/entry/entry.hpp"

namespace sluice::partition {

inline constexpr std::size_t kProducersMax = 65'536;       // of one partition
inline constexpr std::size_t kProducersAlwaysKept = 1024;  // whatever their age, so that a clock jump evicts none of them
inline constexpr std::size_t kBatchesPerProducer = 5;      // Kafka clients have at most this many in flight
inline constexpr std::int64_t kProducerIdleUs = 86'400'000'000;
inline constexpr std::int64_t kProducerRetryUs = 900'000'000;  // a producer that wrote this recently may still retry

// The sequence that follows `count` records from `first`.
[[nodiscard]] constexpr std::int32_t sequence_after(std::int32_t first, std::uint32_t count) {
  return static_cast<std::int32_t>((static_cast<std::uint32_t>(first) + count) & INT32_MAX);
}

// Checks that `batch` is the next one of a producer that is at `epoch` and `next`. Errors: partition.fenced, partition.out_of_sequence.
[[nodiscard]] Result<void> check_follows(entry::ProducerSequence batch, std::int16_t epoch, std::int32_t next);

// The idempotent Kafka producers of one partition and their last batches. Equal logs give equal tables. See "Producer table" in
// docs/internals/partition-format.md.
class ProducerTable {
 public:
  struct Batch {
    std::int32_t first = 0;
    std::uint32_t count = 0;
    Offset base_offset{};
    friend bool operator==(const Batch&, const Batch&) = default;
  };
  struct Producer {
    std::int16_t epoch = 0;
    std::uint64_t records = 0;  // written in this epoch
    Op last_op{};
    TimestampUs last_time{};
    std::vector<Batch> batches{};  // oldest first, never empty

    [[nodiscard]] std::int32_t next() const { return sequence_after(batches.back().first, batches.back().count); }
    friend bool operator==(const Producer&, const Producer&) = default;
  };

  [[nodiscard]] const Producer* find(std::int64_t id) const;
  // The base offset of this batch if the log has it, and nothing if not. Errors: partition.duplicate_no_result if the log has all of its
  // records but their offsets are no longer known.
  [[nodiscard]] Result<std::optional<Offset>> find_duplicate(entry::ProducerSequence batch, std::uint32_t count) const;
  // False if one more producer would evict another that may still retry.
  [[nodiscard]] bool has_capacity(TimestampUs now) const;

  // Applies a committed entry that has flag::kHasProducer. `pinned`: as for set_pinned().
  void record(const entry::EntryHeader& entry, bool pinned = false);
  // A pinned producer is never evicted. The encoding does not hold the pins. Ignores an unknown producer.
  void set_pinned(std::int64_t id, bool pinned);

  [[nodiscard]] std::size_t size() const { return producers_.size(); }
  [[nodiscard]] const std::map<std::int64_t, Producer>& all() const { return producers_; }
  void encode(ByteWriter& writer) const;
  [[nodiscard]] static Result<ProducerTable> decode(ByteReader& reader);

  friend bool operator==(const ProducerTable&, const ProducerTable&) = default;

 private:
  [[nodiscard]] bool oldest_is_idle(TimestampUs now, std::int64_t idle_us) const;

  std::map<std::int64_t, Producer> producers_;
  std::map<Op, std::int64_t> by_last_op_;  // without the pinned ones
};

}  // namespace sluice::partition
