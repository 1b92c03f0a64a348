// SPDX-License-Identifier: Apache-2.0
#include "core/node/compaction/compaction_queue.hpp"

#include <utility>

namespace sluice::node {

void CompactionQueue::request(std::move_only_function<void(Turn)> granted) {
  waiting_.push_back(std::move(granted));
  grant();
}

void CompactionQueue::grant() {
  // A turn that is given back at once must not recurse.
  if (std::exchange(granting_, true)) return;
  while (!taken_ && !waiting_.empty()) {
    auto granted = std::move(waiting_.front());
    waiting_.pop_front();
    taken_ = true;
    granted(Turn(this, [queue = shared_from_this()](void*) {
      queue->taken_ = false;
      queue->grant();
    }));
  }
  granting_ = false;
}

}  // namespace sluice::node
