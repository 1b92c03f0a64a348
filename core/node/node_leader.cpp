// SPDX-License-Identifier: Apache-2.0
// The calls that only a partition's primary serves.
#include "core/node/node_impl.hpp"

namespace sluice::node {

OffsetBounds bounds_of(const PartitionView& view, partition::Isolation isolation) {
  OffsetBounds bounds{view.first_offset, view.state->next_offset(), std::max(view.first_offset, view.state->records_end())};
  for (const partition::OffsetRange& gap : view.state->gaps()) {
    const bool is_marker = gap.to - gap.from < kLongGapOffsets;
    // A long gap before a marker is an aborted transaction. Kafka does not move a committed offset over it.
    if (is_marker && !bounds.gaps.empty() && bounds.gaps.back().to == gap.from && bounds.gaps.back().from >= bounds.first)
      bounds.gaps.pop_back();
    if (gap.from < bounds.first || !is_marker) bounds.gaps.push_back(gap);
    if (is_marker && gap.to > bounds.end) {
      bounds.end = gap.to;
      bounds.ends_with_marker = true;
    }
  }
  const partition::TransactionIndex& transactions = view.state->transactions();
  transactions.hidden().merge_into(bounds.gaps, bounds.first);
  bounds.ends_with_marker = bounds.ends_with_marker || !transactions.empty();
  bounds.uncommitted_end = std::max(bounds.end, transactions.markers_end());
  bounds.stable = std::clamp(view.state->stable_offset(), bounds.first, bounds.uncommitted_end);
  bounds.end = isolation == partition::Isolation::kCommitted ? bounds.stable : bounds.uncommitted_end;
  return bounds;
}

void Node::append_as_leader(GroupId group, std::optional<View> view, AppendRequest request, Completion<LeaderAppend> done) {
  const std::uint64_t bytes = request.draft.stored_bytes();
  auto append = [view, request = std::move(request)](PartitionAccess access, auto then) mutable {
    const auto host = access.as_leader(view, true);
    if (!host) return then(fail(host.error()));
    (*host)->append(std::move(request), [host = *host, then = std::move(then)](Result<Proposed> stored) mutable {
      if (!stored) return then(fail(std::move(stored).error()));
      LeaderAppend out{stored->base_offset, stored->next_offset};
      if (const auto now = host->inspect()) {
        out.first_offset = now->first_offset;
        if (now->state->last_op() == stored->op) out.timestamp = now->state->last_timestamp();
      }
      then(out);
    });
  };
  impl_->with_pending<LeaderAppend>(group, &GroupSlot::pending_bytes, bytes, std::move(done), std::move(append));
}

void Node::read_as_leader(GroupId group, std::optional<View> view, const ReadRequest& request, Completion<ReadOutcome> done) {
  impl_->with_partition(group, std::move(done), [view, request](PartitionAccess access, auto then) {
    const auto host = access.as_leader(view, false);
    if (!host) return then(fail(host.error()));
    (*host)->read(request, std::move(then));
  });
}

void Node::watch_as_leader(GroupId group, std::optional<View> view, Offset from, partition::Isolation isolation,
                           std::weak_ptr<const Watcher> watcher, Completion<OffsetBounds> done) {
  impl_->with_partition(group, std::move(done), [view, from, isolation, watcher = std::move(watcher)](PartitionAccess access, auto then) {
    const auto host = access.as_leader(view, false);
    const Result<PartitionView> now = host ? (*host)->inspect() : fail(host.error());
    if (!now) return then(fail(now.error()));
    OffsetBounds bounds = bounds_of(*now, isolation);
    if (bounds.is_at_end(bounds.without_gaps(from)) && !watcher.expired()) (*host)->watch(watcher);
    then(std::move(bounds));
  });
}

void Node::free_delivered(GroupId group, Offset limit, Completion<std::uint64_t> done) {
  impl_->with_partition(group, std::move(done), [limit](PartitionAccess access, auto then) {
    const auto host = access.as_leader(std::nullopt, false);
    then(Result<std::uint64_t>(host ? (*host)->free_delivered(limit) : 0));
  });
}

Result<Leadership> Node::leadership(GroupId group) const {
  const std::shared_lock lock(impl_->groups_mutex);
  SLUICE_TRY(const SlotPtr slot, impl_->find_slot(group, lock));
  return slot->agent ? slot->agent->leadership() : Leadership{.member = 0, .is_local = true};
}

}  // namespace sluice::node
