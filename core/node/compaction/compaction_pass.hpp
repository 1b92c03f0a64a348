// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/result.hpp"
#include "core/entry/entry.hpp"
#include "core/node/compaction/key_table.hpp"
#include "core/partition/compacted_block.hpp"
#include "core/partition/compacted_prefix.hpp"

namespace sluice::node {

struct PassPlan {
  Offset from{};
  Offset end{};
  Offset tombstones_end{};  // tombstones below it are removed
  entry::Codec codec = entry::Codec::kNone;
  std::size_t key_bytes = 0;
  std::size_t block_bytes = 0;
  // Limits the time between the first and last record of a block, so that retention by age can delete it.
  std::optional<std::chrono::microseconds> block_span{};
};

// Computes which records of [from, end) survive, and encodes them as blocks. It first reads the range once per hash range of its KeyTable
// to mark the records that go, and then once more to copy the rest. Besides the table it needs one bit per record.
// The last record always survives, as in Kafka's active segment, because some readers wait for the offset before the end.
// It does no I/O: the caller reads at position() and feeds the result. One thread at a time.
class CompactionPass {
 public:
  enum class Phase : std::uint8_t { kMarking, kCopying, kDone };
  struct Block {
    entry::EntryDraft draft;
    partition::PrefixBlock index;  // without its op
  };

  explicit CompactionPass(const PassPlan& plan);

  // Takes the entries of a read at position(). Offsets below `gap_end` hold no record. Returns the blocks that became complete.
  [[nodiscard]] Result<std::vector<Block>> feed(const std::vector<entry::SharedEntry>& entries, Offset gap_end);

  [[nodiscard]] const PassPlan& plan() const { return plan_; }
  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] Offset position() const { return position_; }
  // An estimate of the blocks' stored size, valid once marking has ended.
  [[nodiscard]] std::uint64_t bytes_to_copy() const;
  [[nodiscard]] std::uint64_t removed() const { return removed_; }
  // Leaves out the last record, which no pass can remove until another follows it.
  [[nodiscard]] Offset first_tombstone() const { return first_tombstone_; }

 private:
  [[nodiscard]] Result<void> take(const entry::EntryView& entry);
  [[nodiscard]] Result<void> take(const entry::PositionedRecord& found);
  [[nodiscard]] bool skip_removed(const entry::EntryHeader& batch);
  void mark(const entry::PositionedRecord& found);
  void remove(KeyTable::Record record);
  [[nodiscard]] Result<void> copy(const entry::PositionedRecord& found);
  [[nodiscard]] Result<void> finish_block();
  [[nodiscard]] Result<void> finish_scan();

  PassPlan plan_;
  Phase phase_;
  Offset position_;
  std::uint64_t index_ = 0;  // of the next record, counted from plan_.from
  bool first_scan_ = true;
  KeyTable keys_;
  std::vector<bool> is_removed_;                       // by index
  std::optional<KeyTable::Record> expired_tombstone_;  // removed once a record follows it
  std::uint64_t removed_ = 0;
  std::uint64_t stored_bytes_ = 0;
  std::uint64_t record_bytes_ = 0;
  std::uint64_t removed_bytes_ = 0;

  partition::BlockBuilder builder_;
  partition::PrefixBlock building_;
  TimestampUs building_since_;
  std::vector<Block> finished_;
  Offset first_tombstone_;
};

}  // namespace sluice::node
