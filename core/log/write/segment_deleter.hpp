// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <vector>

#include "core/log/log_io.hpp"
#include "core/log/segment_list.hpp"
#include "core/log/write/segment_roller.hpp"

namespace sluice::log {

// Deletes the oldest segments of a log. Readers stop seeing them at once; the files are removed in the background.
class SegmentDeleter {
 public:
  SegmentDeleter(LogIo& io, SegmentList& segments, const SegmentRoller& roller) : io_(io), segments_(segments), roller_(roller) {}

  // Deletes up to kDropSegmentsMax segments that end at or before both `floor` and `last`. `done` gets their number.
  void drop_before(Offset floor, Op last, Completion<std::size_t> done);

 private:
  LogIo& io_;
  SegmentList& segments_;
  const SegmentRoller& roller_;
  std::vector<Op> pending_;  // unlisted segments whose files still exist, oldest first
  bool deleting_ = false;
};

}  // namespace sluice::log
