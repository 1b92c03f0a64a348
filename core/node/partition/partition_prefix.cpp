// SPDX-License-Identifier: Apache-2.0
// Serves the compacted prefix of a partition, and connects the partition to its compactor.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/log/errc.hpp"
#include "core/node/compaction/compactor.hpp"
#include "core/node/partition/partition_host.hpp"
#include "core/partition/compacted_block.hpp"
#include "core/partition/errc.hpp"

namespace sluice::node {

std::unique_ptr<Compactor> PartitionHost::make_compactor() {
  const auto stored = [this] { return trimming_ ? std::nullopt : std::optional(retained(clock_.wall())); };
  const auto on_pass_ended = [this] {
    retention_due_ = true;
    apply_retention();
  };
  return std::make_unique<Compactor>(Compactor::Partition{*this, options_, state_, clock_, stored, on_pass_ended});
}

// True on a backup that has installed a checkpoint and not yet applied the trim or compaction that followed it, and after `log repair`.
bool PartitionHost::lacks_records() const {
  const Released released = released_by(state_.prefix(), state_.floor_offset());
  return group_.log().first_offset() > released.offset || group_.log().first_op() - 1 > released.op;
}

// Only the primary knows that missing records are lost.
Offset PartitionHost::first_offset() const {
  if (!lacks_records() || !group_.leads()) return state_.floor_offset();
  return std::max({state_.floor_offset(), state_.prefix().end, group_.log().first_offset()});
}

void PartitionHost::read_prefix(const ReadRequest& request, Completion<ReadOutcome> done) {
  const partition::CompactedPrefix& prefix = state_.prefix();
  ReadOutcome outcome{.entries = {}, .high_watermark = readable_end(request), .prefix_end = prefix.end};
  const auto blocks = prefix.blocks_from(request.from);
  if (blocks.empty()) {
    outcome.gap_end = prefix.end;
    return done(std::move(outcome));
  }
  const Op op = blocks.front().op;
  outcome.prefix_records_after = prefix.records_from(blocks.front().end);
  auto on_read = [this, request, op, outcome, done = std::move(done)](Result<std::vector<entry::SharedEntry>> entries) mutable {
    // A later pass or a trim may have deleted the block meanwhile.
    const auto now = state_.prefix().blocks_from(std::max(request.from, state_.floor_offset()));
    if (!entries && (now.empty() || now.front().op != op)) return read(request.without_wait(), std::move(done));
    if (auto found = check_block(entries, op, "the compacted block"); !found) return done(fail(std::move(found).error()));
    outcome.entries = *std::move(entries);
    done(std::move(outcome));
  };
  group_.log().read_ops(op, op, 1, group_.tracked<std::vector<entry::SharedEntry>>(std::move(on_read)));
}

Result<void> PartitionHost::check_block(const Result<std::vector<entry::SharedEntry>>& entries, Op op, std::string_view name) {
  if (!entries) {
    group_.mend(entries.error());
    return fail(Error(entries.error()).with("partition", options_.name));
  }
  if (!entries->empty() && entries->front().header().op == op) return {};
  return fail(log::Errc::kDamagedEntry, fmt::format("{}: {} at op {} is missing", options_.name, name, op));
}

void PartitionHost::find_time_in_prefix(TimestampUs at, const partition::PrefixBlock& block, Completion<Offset> done) {
  auto on_read = [this, at, published = state_.prefix().published_op, done = std::move(done)](Result<ReadOutcome> outcome) mutable {
    const bool is_trimmed = !outcome && outcome.error().is(Errc::kOutOfRange);
    if (is_trimmed || published != state_.prefix().published_op) return offset_for_time(at, std::move(done));
    if (!outcome) return done(fail(std::move(outcome).error()));
    const auto decoded = partition::decode_block(outcome->entries.front().view.body());
    if (!decoded) return done(fail(decoded.error()));
    const auto found = std::ranges::lower_bound(decoded->records, at, {}, &entry::PositionedRecord::timestamp);
    if (found == decoded->records.end())
      return done(fail(partition::Errc::kMalformed, fmt::format("{}: a compacted block does not match its index", options_.name)));
    done(std::max(found->offset, first_offset()));
  };
  read_prefix({.from = block.end - 1}, std::move(on_read));
}

}  // namespace sluice::node
