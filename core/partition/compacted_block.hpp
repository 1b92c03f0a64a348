// SPDX-License-Identifier: Apache-2.0
// A block: the body of an op that holds records which survived compaction. Byte layout: docs/internals/compaction.md.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "core/base/bytes.hpp"
#include "core/base/result.hpp"
#include "core/entry/batch.hpp"

namespace sluice::partition {

inline constexpr std::size_t kBlockBytesMax = 2 * entry::kRecordBytesMax;  // before compression

// The size of a record in a block, before compression.
[[nodiscard]] std::size_t block_bytes(const RecordView& record);

// Encodes one block. Any thread.
class BlockBuilder {
 public:
  // Offsets must ascend, and the block must stay within kBlockBytesMax. Errors: entry.record_too_large.
  [[nodiscard]] Result<void> add(const entry::PositionedRecord& record);
  [[nodiscard]] std::size_t bytes() const { return records_.size(); }
  // Returns the op's body and empties the builder, which must hold a record.
  [[nodiscard]] ByteVector finish(entry::Codec codec);

 private:
  ByteVector records_;
};

struct DecodedBlock {
  std::vector<entry::PositionedRecord> records;  // at least one, ascending by offset
  std::shared_ptr<const void> owner;             // of the bytes that the records point into
};
// Errors: partition.malformed, entry.bad_shape, entry.bad_record.
[[nodiscard]] Result<DecodedBlock> decode_block(Bytes body);

}  // namespace sluice::partition
