// SPDX-License-Identifier: Apache-2.0
#include "core/node/partition/record_ages.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/entry/batch.hpp"
#include "core/partition/compacted_block.hpp"

namespace sluice::node {

std::optional<RecordAges::Range> RecordAges::redate(Retained& partition, std::chrono::milliseconds age, Op published, TimestampUs now) {
  const TimestampUs cutoff = now - std::chrono::microseconds(age).count();
  // The age was raised, the clock went back, or a trim has passed these records.
  if (expired_.highest > cutoff || expired_.to < partition.floor) expired_ = {.to = partition.floor};
  // Compaction may have removed the record that had not expired.
  if (std::exchange(published_, published) != published || (waiting_ && waiting_->from != expired_.to)) waiting_.reset();
  if (waiting_ && waiting_->highest <= cutoff) {
    expired_ = {.to = waiting_->to, .highest = std::max(expired_.highest, waiting_->highest)};
    waiting_.reset();
  }

  const std::int64_t head_start = std::chrono::microseconds(age - std::min(age, kExpiredOnArrivalStay)).count();
  std::optional<Range> wanted;
  bool is_first_unexpired = true;
  const auto redate_one = [&](Offset end, TimestampUs& newest) {
    newest = newest - head_start;
    if (end <= expired_.to) return;
    const bool is_next = std::exchange(is_first_unexpired, false);
    if (is_next && waiting_) {
      newest = std::max(newest, waiting_->highest);
    } else if (newest <= cutoff) {
      newest = now;
      if (is_next && !std::exchange(is_reading_, true)) wanted = Range{expired_.to, end};
    }
  };
  for (log::EntryLog::SegmentInfo& segment : partition.whole) redate_one(segment.next_offset, segment.last_timestamp);
  redate_one(partition.next, partition.last_timestamp);
  return wanted;
}

Result<RecordAges::Range> RecordAges::measure(Range wanted, const std::vector<entry::SharedEntry>& entries, Offset gap_end) {
  Offset covered = std::max(wanted.from, gap_end);
  const auto add_records = [&](const auto& records) {
    for (const entry::PositionedRecord& found : records) {
      covered = std::max(covered, found.offset.next());
      if (found.offset < wanted.from || found.offset >= wanted.to) continue;
      // A record without a timestamp ages from its arrival, as in Kafka.
      const TimestampUs own = found.record.origin_timestamp;
      wanted.highest = std::max(wanted.highest, own > TimestampUs(0) ? own : found.timestamp);
    }
  };
  for (const entry::SharedEntry& stored : entries) {
    if (covered >= wanted.to) break;
    if (stored.header().kind == entry::EntryKind::kPartitionOp) {
      SLUICE_TRY(const partition::DecodedBlock block, partition::decode_block(stored.view.body()));
      add_records(block.records);
      continue;
    }
    if (stored.header().kind == entry::EntryKind::kMessages) {
      SLUICE_TRY(const entry::BatchView batch, entry::BatchView::parse(stored.view));
      add_records(batch);
    }
    covered = std::max(covered, stored.header().next_offset);
  }
  if (covered == wanted.from) return fail(sluice::Errc::kInternal, fmt::format("a read at offset {} returned nothing", covered));
  wanted.to = std::min(wanted.to, covered);
  return wanted;
}

void RecordAges::on_read(const std::optional<Range>& measured) {
  is_reading_ = false;
  waiting_ = measured;
}

}  // namespace sluice::node
