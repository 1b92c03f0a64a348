// SPDX-License-Identifier: Apache-2.0
#include "core/node/compaction/compaction_pass.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace sluice::node {

CompactionPass::CompactionPass(const PassPlan& plan)
    : plan_(plan),
      phase_(plan.from < plan.end ? Phase::kMarking : Phase::kDone),
      position_(plan.from),
      keys_(plan.key_bytes),
      first_tombstone_(plan.end) {}

Result<std::vector<CompactionPass::Block>> CompactionPass::feed(const std::vector<entry::SharedEntry>& entries, Offset gap_end) {
  const Offset before = std::exchange(position_, std::max(position_, gap_end));
  for (const entry::SharedEntry& entry : entries) {
    if (position_ < plan_.end) SLUICE_CHECK(take(entry.view));
  }
  if (position_ == before) return fail(sluice::Errc::kInternal, fmt::format("a read at offset {} returned nothing", before));
  if (position_ >= plan_.end) SLUICE_CHECK(finish_scan());
  return std::exchange(finished_, {});
}

Result<void> CompactionPass::take(const entry::EntryView& entry) {
  const entry::EntryHeader& header = entry.header();
  if (first_scan_) stored_bytes_ += header.stored_bytes();
  if (header.kind == entry::EntryKind::kPartitionOp) {
    SLUICE_TRY(const partition::DecodedBlock block, partition::decode_block(entry.body()));
    for (const entry::PositionedRecord& found : block.records) SLUICE_CHECK(take(found));
    return {};
  }
  if (header.base_offset > position_)
    return fail(sluice::Errc::kInternal, fmt::format("a read skipped the offsets {} to {}", position_, header.base_offset));
  if (header.kind == entry::EntryKind::kMessages && !skip_removed(header)) {
    SLUICE_TRY(const entry::BatchView batch, entry::BatchView::parse(entry));
    for (const entry::PositionedRecord found : batch) SLUICE_CHECK(take(found));
  }
  position_ = std::max(position_, header.next_offset);
  return {};
}

// Saves decompressing a batch that has no record left.
bool CompactionPass::skip_removed(const entry::EntryHeader& batch) {
  if (phase_ != Phase::kCopying || batch.base_offset != position_ || batch.next_offset > plan_.end) return false;
  for (std::uint32_t i = 0; i < batch.message_count; ++i) {
    if (!is_removed_.at(index_ + i)) return false;
  }
  index_ += batch.message_count;
  return true;
}

Result<void> CompactionPass::take(const entry::PositionedRecord& found) {
  if (found.offset < position_) return {};
  position_ = found.offset.next();
  if (found.offset >= plan_.end) return {};
  if (phase_ == Phase::kMarking) {
    mark(found);
  } else if (!is_removed_.at(index_)) {
    SLUICE_CHECK(copy(found));
  }
  ++index_;
  return {};
}

void CompactionPass::mark(const entry::PositionedRecord& found) {
  const KeyTable::Record record{index_, partition::block_bytes(found.record)};
  if (first_scan_) {
    is_removed_.push_back(false);
    record_bytes_ += record.bytes;
  }
  if (const auto previous = std::exchange(expired_tombstone_, std::nullopt)) remove(*previous);
  if (!found.record.key) return;
  if (const auto older = keys_.replace(*found.record.key, record)) remove(*older);
  if (!found.record.payload && found.offset < plan_.tombstones_end) expired_tombstone_ = record;
}

void CompactionPass::remove(KeyTable::Record record) {
  if (is_removed_.at(record.index)) return;
  is_removed_[record.index] = true;
  ++removed_;
  removed_bytes_ += record.bytes;
}

Result<void> CompactionPass::copy(const entry::PositionedRecord& found) {
  if (builder_.bytes() != 0) {
    const bool is_full = builder_.bytes() + partition::block_bytes(found.record) > plan_.block_bytes;
    const bool is_old = plan_.block_span && found.timestamp - building_since_ > plan_.block_span->count();
    if (is_full || is_old) SLUICE_CHECK(finish_block());
  }
  if (builder_.bytes() == 0) building_since_ = found.timestamp;
  building_.end = found.offset.next();
  ++building_.records_through;
  building_.last_timestamp = found.timestamp;
  const bool is_last = index_ + 1 == is_removed_.size();
  if (found.record.key && !found.record.payload && !is_last) first_tombstone_ = std::min(first_tombstone_, found.offset);
  return builder_.add(found);
}

Result<void> CompactionPass::finish_block() {
  SLUICE_TRY(entry::EntryDraft draft, entry::EntryDraft::operation(entry::EntryKind::kPartitionOp, builder_.finish(plan_.codec)));
  building_.bytes = narrow<std::uint32_t>(draft.stored_bytes());
  finished_.push_back({std::move(draft), building_});
  return {};
}

Result<void> CompactionPass::finish_scan() {
  if (index_ != is_removed_.size()) {
    return fail(sluice::Errc::kInternal, fmt::format("two reads of the offsets {} to {} found {} and {} records", plan_.from, plan_.end,
                                                     is_removed_.size(), index_));
  }
  if (phase_ == Phase::kCopying) {
    phase_ = Phase::kDone;
    return builder_.bytes() == 0 ? Result<void>() : finish_block();
  }
  if (!keys_.next_range()) phase_ = Phase::kCopying;
  first_scan_ = false;
  expired_tombstone_.reset();
  position_ = plan_.from;
  index_ = 0;
  return {};
}

std::uint64_t CompactionPass::bytes_to_copy() const {
  const std::uint64_t kept = record_bytes_ - removed_bytes_;
  if (stored_bytes_ >= record_bytes_) return kept;
  return static_cast<std::uint64_t>(static_cast<double>(kept) * static_cast<double>(stored_bytes_) / static_cast<double>(record_bytes_));
}

}  // namespace sluice::node
