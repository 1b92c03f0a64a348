// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "core/log/log_io.hpp"
#include "core/log/log_status.hpp"
#include "core/log/segment_list.hpp"
#include "core/log/write/segment_roller.hpp"

namespace sluice::log {

// Verifies and repairs the sealed segments of a running log. Retention may delete a segment before its job runs, which is not an error.
// A failure never fences the log, since no acknowledgement depends on these jobs.
class LogScrubber {
 public:
  LogScrubber(LogIo& io, const LogStatus& status, const SegmentList& segments, const SegmentRoller& roller)
      : io_(io), status_(status), segments_(segments), roller_(roller) {}

  // See the EntryLog methods of the same names.
  void scrub(const ScrubPlace& from, std::uint64_t bytes_max, Completion<ScrubStep> done);
  void mend(const ScrubPlace& at, std::vector<entry::SharedEntry> entries, Completion<bool> done);

 private:
  template <typename T, typename Job>
  void run_on_sealed(Op first_op, T if_gone, Completion<T> done, Job job);

  LogIo& io_;
  const LogStatus& status_;
  const SegmentList& segments_;
  const SegmentRoller& roller_;
};

}  // namespace sluice::log
