// SPDX-License-Identifier: Apache-2.0
#include "core/node/group/segment_remover.hpp"

#include <cstddef>
#include <utility>

#include "core/node/replication/state_transfer.hpp"

namespace sluice::node {

void SegmentRemover::drop_before(Offset floor) {
  if (driver_.is_silent()) return;
  if (busy_) {
    next_floor_ = floor;
    return;
  }
  busy_ = true;
  if (transfer_ == nullptr) return remove(floor, proposals_.applied());
  transfer_->offer_below(floor, [this, floor](std::optional<Op> covered) {
    if (covered) return remove(floor, *covered);
    busy_ = false;
  });
}

void SegmentRemover::remove(Offset floor, Op last) {
  auto on_removed = [this, floor](const Result<std::size_t>& count) {
    busy_ = false;
    const auto next = std::exchange(next_floor_, std::nullopt);
    // A failed removal is retried after the next checkpoint.
    if (!count) return machine_.on_warning(Error(count.error()).with("while", "removing old segments"));
    if (next || *count == log::kDropSegmentsMax) drop_before(next.value_or(floor));
  };
  log_.drop_before(floor, last, calls_.tracked<std::size_t>(on_removed));
}

}  // namespace sluice::node
