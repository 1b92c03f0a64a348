// SPDX-License-Identifier: Apache-2.0
#include "core/node/group/segment_remover.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "core/node/replication/state_transfer.hpp"

namespace sluice::node {

void SegmentRemover::drop_before(Offset floor, Op last) {
  if (driver_.is_silent()) return;
  if (busy_) {
    next_ = {floor, last};
    return;
  }
  busy_ = true;
  if (transfer_ == nullptr) return remove(floor, last, proposals_.applied());
  transfer_->offer_below(floor, last, [this, floor, last](std::optional<Op> covered) {
    if (covered) return remove(floor, last, *covered);
    busy_ = false;
  });
}

void SegmentRemover::remove(Offset floor, Op last, Op covered) {
  auto on_removed = [this, floor, last](const Result<std::size_t>& count) {
    busy_ = false;
    const auto next = std::exchange(next_, std::nullopt);
    // A failed removal is retried after the next checkpoint.
    if (!count) return machine_.on_warning(Error(count.error()).with("while", "removing old segments"));
    if (next) return drop_before(next->first, next->second);
    if (*count == log::kDropSegmentsMax) drop_before(floor, last);
  };
  log_.drop_before(floor, std::min(last, covered), calls_.tracked<std::size_t>(on_removed));
}

}  // namespace sluice::node
