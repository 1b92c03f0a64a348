// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "core/log/log_io.hpp"
#include "core/log/log_status.hpp"
#include "core/log/log_tail.hpp"
#include "core/log/read/prefetcher.hpp"
#include "core/log/segment_list.hpp"

namespace sluice::log {

// The read path of a log. It serves a request from the tail's cache, from the prefetcher, or from a segment file.
// The shard searches in-memory indexes by bisection. Loading an index and scanning a segment happen on I/O threads, however long they take.
class LogReader {
 public:
  LogReader(LogIo& io, const LogStatus& status, SegmentList& segments, const LogTail& tail);

  // See the EntryLog methods of the same names.
  void read(const ReadRequest& request, Completion<ReadResult> done);
  void read_ops(Op from, Op up_to, std::uint64_t bytes_max, Completion<Entries> done);
  void offset_for_time(TimestampUs at, Op up_to, Completion<Offset> done);
  void on_truncated() { prefetcher_.clear(); }

 private:
  struct Source;
  struct Scanned {
    ScanResult result;
    Op segment;
    std::shared_ptr<const SegmentFiles> opened;  // if the job had to open the segment
  };

  [[nodiscard]] Result<void> check_readable(const ScanRequest& request) const;
  // `locate` finds the index entry at which to start.
  [[nodiscard]] Source source_of(const Segment& segment, std::function<std::optional<IndexEntry>(const Index&)> locate);
  void scan(const ScanRequest& request, const std::optional<ReadCursor>& cursor, Completion<Scanned> done);
  void offset_after(Op op, Completion<Offset> done);

  LogIo& io_;
  const LogStatus& status_;
  SegmentList& segments_;
  const LogTail& tail_;
  Prefetcher prefetcher_;
};

}  // namespace sluice::log
