// SPDX-License-Identifier: Apache-2.0
// The records of a partition that belong to aborted transactions. Byte layout: docs/internals/transactions.md.
#pragma once

#include <span>
#include <vector>

#include "core/base/bytes.hpp"
#include "core/base/result.hpp"
#include "core/partition/position.hpp"

namespace sluice::partition {

// The primary moves this many ranges from the state into one op, so that checkpoints stay small however many transactions abort.
inline constexpr std::size_t kAbortedRangesPerBlock = 4096;

// The producer's transactional batches within `offsets` are aborted.
struct AbortedRange {
  std::int64_t producer_id = 0;
  OffsetRange offsets{};
  friend bool operator==(const AbortedRange&, const AbortedRange&) = default;
};

// Locates an op that holds ranges. The op follows their records in the log, so it is deleted after them.
struct AbortedBlock {
  Op op{};
  OffsetRange offsets{};  // spans all of its ranges
  friend bool operator==(const AbortedBlock&, const AbortedBlock&) = default;
};

// Only a partition's primary writes this op, so it is not part of PartitionOp. `ranges` are the oldest ones of AbortedRanges::recent().
[[nodiscard]] ByteVector encode_aborted_block(std::span<const AbortedRange> ranges);
[[nodiscard]] bool is_aborted_block(Bytes body);
// Errors: partition.malformed.
[[nodiscard]] Result<std::vector<AbortedRange>> decode_aborted_block(Bytes body);

// Appends the ranges that overlap `offsets` to `out`.
void select_aborted(std::span<const AbortedRange> ranges, OffsetRange offsets, std::vector<AbortedRange>& out);

// The newest ranges, and the blocks that hold the older ones. Both lists ascend by their end.
class AbortedRanges {
 public:
  void add(const AbortedRange& range) { recent_.push_back(range); }
  // Applies the op that holds `ranges`. A repeated one changes nothing.
  void move_to_block(Op op, std::span<const AbortedRange> ranges);
  // Forgets the ranges that end at or below `offset`.
  void forget_below(Offset offset);

  [[nodiscard]] std::span<const AbortedRange> recent() const { return recent_; }
  // The ops of the blocks that overlap `offsets`.
  [[nodiscard]] std::vector<Op> blocks_in(OffsetRange offsets) const;

  // `hidden` are the ranges of HiddenOffsets, which share the stored list. Release 0.5 takes them for ranges of unknown producers.
  void encode(ByteWriter& writer, std::span<const AbortedRange> hidden) const;
  [[nodiscard]] static Result<AbortedRanges> decode(ByteReader& reader, std::vector<AbortedRange>& hidden);

  friend bool operator==(const AbortedRanges&, const AbortedRanges&) = default;

 private:
  std::vector<AbortedRange> recent_;
  std::vector<AbortedBlock> blocks_;
};

}  // namespace sluice::partition
