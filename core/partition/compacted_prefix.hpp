// SPDX-License-Identifier: Apache-2.0
// The part of a partition that compaction has rewritten. Byte layout: docs/internals/compaction.md.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"

namespace sluice::partition {

// Locates one block of surviving records in the log.
struct PrefixBlock {
  Op op{};
  Offset end{};                       // one past its last record
  std::uint64_t records_through = 0;  // in this block and all earlier ones
  TimestampUs last_timestamp{};       // log timestamp of its last record
  std::uint32_t bytes = 0;            // stored size of its entry

  friend bool operator==(const PrefixBlock&, const PrefixBlock&) = default;
};

// Offsets below `end` are read from the blocks. An offset that no block holds is a gap.
struct CompactedPrefix {
  Offset end{};
  std::vector<PrefixBlock> blocks{};  // ascending by op and offset; trimmed ones stay until the floor reaches `end`
  Op published_op{};
  TimestampUs published_at{};
  Offset first_tombstone{};  // `end` if the blocks hold none
  // Since `aging_since`, no reader can have seen a value that a tombstone below `aging_end` deletes.
  Offset aging_end{};
  TimestampUs aging_since{};
  std::uint64_t passes = 0;   // over the partition's life
  std::uint64_t removed = 0;  // records, over the partition's life

  // The blocks that hold a record at or above `offset`.
  [[nodiscard]] std::span<const PrefixBlock> blocks_from(Offset offset) const;
  // Totals of blocks_from(offset).
  [[nodiscard]] std::uint64_t records_from(Offset offset) const;
  [[nodiscard]] std::uint64_t bytes_from(Offset offset) const;

  friend bool operator==(const CompactedPrefix&, const CompactedPrefix&) = default;
};

// The op that ends a pass which read from `from` on. Applying it sets the prefix's published_op and published_at.
struct PublishPrefix {
  Offset from{};
  CompactedPrefix prefix{};

  friend bool operator==(const PublishPrefix&, const PublishPrefix&) = default;
};

// Only a partition's primary writes these ops, so they are not part of PartitionOp, which clients can propose.
enum class CompactionOp : std::uint16_t { kBlock = 9, kPublish = 10 };
void put_op_head(ByteWriter& writer, CompactionOp kind);
[[nodiscard]] bool is_op(Bytes body, CompactionOp kind);
inline constexpr std::size_t kOpHeadBytes = 4;

void encode(ByteWriter& writer, const CompactedPrefix& prefix);
[[nodiscard]] ByteVector encode(const PublishPrefix& publish);
// Errors: partition.malformed.
[[nodiscard]] Result<CompactedPrefix> decode_prefix(ByteReader& reader);
[[nodiscard]] Result<PublishPrefix> decode_publish(Bytes body);

}  // namespace sluice::partition
