// SPDX-License-Identifier: Apache-2.0
// Hides open and aborted Kafka transactions from the readers of a partition.
#include <algorithm>
#include <utility>

#include "core/node/partition/partition_host.hpp"

namespace sluice::node {
namespace {

// Replaces the entry with a gap over its offsets.
void skip_entry(entry::SharedEntry& entry) {
  const entry::EntryHeader header = entry.header();
  entry::EntryStamp stamp{};
  stamp.op = header.op;
  stamp.base_offset = header.base_offset;
  stamp.timestamp = header.base_timestamp;
  entry = entry::EntryDraft::gap(header.next_offset).stamp(stamp);
}

void skip_aborted_batches(std::vector<entry::SharedEntry>& entries, std::vector<partition::AbortedRange> aborted) {
  const auto key_of = [](const partition::AbortedRange& range) { return std::pair(range.producer_id, range.offsets.to); };
  std::ranges::sort(aborted, {}, key_of);
  for (entry::SharedEntry& entry : entries) {
    const entry::EntryHeader& header = entry.header();
    if (!header.has(entry::flag::kTransactional)) continue;
    const std::int64_t producer_id = header.producer().id;
    const auto range = std::ranges::upper_bound(aborted, std::pair(producer_id, header.base_offset), {}, key_of);
    if (range != aborted.end() && range->producer_id == producer_id && range->offsets.from <= header.base_offset) skip_entry(entry);
  }
}

}  // namespace

// A read that waits for the aborted ranges in older blocks.
struct PartitionHost::FilteredRead {
  ReadRequest request;
  ReadOutcome outcome;
  Completion<ReadOutcome> done;
  partition::OffsetRange offsets{};
  std::vector<partition::AbortedRange> aborted{};
  std::vector<Op> unread_blocks{};
};

Offset PartitionHost::readable_end(const ReadRequest& request) const {
  return request.isolation == partition::Isolation::kCommitted ? state_.stable_offset() : state_.next_offset();
}

void PartitionHost::apply_isolation(const ReadRequest& request, ReadOutcome outcome, Completion<ReadOutcome> done) {
  if (state_.transactions().empty()) return done(std::move(outcome));
  std::vector<entry::SharedEntry>& entries = outcome.entries;
  std::erase_if(entries, [&](const entry::SharedEntry& entry) { return entry.header().base_offset >= outcome.high_watermark; });
  for (entry::SharedEntry& entry : entries) {
    if (entry.header().kind == entry::EntryKind::kTransactionEnd) skip_entry(entry);
  }
  if (entries.empty() || request.isolation == partition::Isolation::kUncommitted) return done(std::move(outcome));
  // A trim or a compaction during the read has made the state forget the aborted ranges.
  if (request.from < std::max(state_.floor_offset(), state_.prefix().end)) return read(request.without_wait(), std::move(done));

  const partition::OffsetRange offsets{request.from, entries.back().header().next_offset};
  auto filtered = std::make_unique<FilteredRead>(FilteredRead{request, std::move(outcome), std::move(done), offsets});
  partition::select_aborted(state_.transactions().aborted().recent(), offsets, filtered->aborted);
  filtered->unread_blocks = state_.transactions().aborted().blocks_in(offsets);
  load_aborted_blocks(std::move(filtered));
}

void PartitionHost::load_aborted_blocks(std::unique_ptr<FilteredRead> filtered) {
  if (std::erase(filtered->unread_blocks, aborted_block_.first) != 0)
    partition::select_aborted(aborted_block_.second, filtered->offsets, filtered->aborted);
  if (filtered->unread_blocks.empty()) {
    skip_aborted_batches(filtered->outcome.entries, std::move(filtered->aborted));
    return filtered->done(std::move(filtered->outcome));
  }
  const Op op = filtered->unread_blocks.front();
  auto on_read = [this, op, filtered = std::move(filtered)](const Result<std::vector<entry::SharedEntry>>& entries) mutable {
    if (filtered->request.from < std::max(state_.floor_offset(), state_.prefix().end))
      return read(filtered->request.without_wait(), std::move(filtered->done));
    if (auto found = check_block(entries, op, "the list of aborted transactions"); !found)
      return filtered->done(fail(std::move(found).error()));
    auto ranges = partition::decode_aborted_block(entries->front().view.body());
    if (!ranges) return filtered->done(fail(std::move(ranges).error().with("partition", options_.name)));
    aborted_block_ = {op, *std::move(ranges)};
    load_aborted_blocks(std::move(filtered));
  };
  group_.log().read_ops(op, op, 1, group_.tracked<std::vector<entry::SharedEntry>>(std::move(on_read)));
}

// After a failure, the next commit tries again.
void PartitionHost::move_aborted_ranges() {
  const auto recent = state_.transactions().aborted().recent();
  if (recent.size() < options_.aborted_ranges_per_block || moving_aborted_ || !group_.leads()) return;
  auto draft = entry::EntryDraft::operation(entry::EntryKind::kPartitionOp,
                                            partition::encode_aborted_block(recent.first(options_.aborted_ranges_per_block)));
  if (!draft) return on_warning(draft.error());
  moving_aborted_ = true;
  group_.propose(*std::move(draft), /*must_sync=*/true, [this](const Result<Proposed>&) { moving_aborted_ = false; });
}

}  // namespace sluice::node
