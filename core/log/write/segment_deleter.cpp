// SPDX-License-Identifier: Apache-2.0
#include "core/log/write/segment_deleter.hpp"

#include <memory>
#include <utility>

namespace sluice::log {

void SegmentDeleter::drop_before(Offset floor, Op last, Completion<std::size_t> done) {
  if (deleting_) return done(std::size_t{0});
  while (pending_.size() < kDropSegmentsMax) {
    const Segment& oldest = segments_.oldest();
    if (&oldest == &roller_.first_open() || oldest.end.next_offset > floor || oldest.end.op > last) break;
    pending_.push_back(oldest.first_op());
    segments_.drop_oldest();
  }
  if (pending_.empty()) return done(std::size_t{0});
  deleting_ = true;
  auto removed = std::make_shared<std::size_t>(0);
  io_.run(
      [&storage = io_.storage(), directory = io_.directory(), segments = pending_, removed]() -> Result<std::size_t> {
        // Each removal is durable before the next one starts, so that a crash leaves no hole.
        for (const Op first_op : segments) {
          SLUICE_CHECK(remove_segment_files(storage, directory, first_op));
          ++*removed;
        }
        return *removed;
      },
      [this, removed, done = std::move(done)](Result<std::size_t> outcome) mutable {
        deleting_ = false;
        // The rest is retried by the next call, or becomes part of the log again after a restart.
        pending_.erase(pending_.begin(), pending_.begin() + static_cast<std::ptrdiff_t>(*removed));
        done(std::move(outcome));
      });
}

}  // namespace sluice::log
