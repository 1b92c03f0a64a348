// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "core/log/recovery/recovery.hpp"
#include "core/log/recovery/segment_scan.hpp"

namespace sluice::log {

inline constexpr std::size_t kOpenSegmentsMax = 4;  // complete segments per log that keep their descriptor and index in memory

struct Segment {
  SegmentPage page;
  LogHead end;              // the last written entry
  std::uint64_t bytes = 0;  // written
  bool by_seal = false;     // recovery trusted its seal and did not verify its entries

  [[nodiscard]] Op first_op() const { return page.first_op; }
  [[nodiscard]] bool has_entries() const { return end.op >= page.first_op; }
};

// The written part of a log: its segments, oldest first, and their open files. The last segment is the active one and always exists.
// Does no I/O.
class SegmentList {
 public:
  // Moves the active segment's files and index out of `recovered`.
  explicit SegmentList(RecoveredLog& recovered);

  [[nodiscard]] const std::deque<Segment>& all() const { return segments_; }
  [[nodiscard]] const Segment& oldest() const { return segments_.front(); }
  [[nodiscard]] const Segment& active() const { return segments_.back(); }
  // The segment before the active one, which must exist.
  [[nodiscard]] const Segment& previous() const { return segments_[segments_.size() - 2]; }
  [[nodiscard]] bool is_active(const Segment& segment) const { return &segment == &active(); }
  [[nodiscard]] const Segment* find(Op first_op) const;
  // The segment where the request starts, which must not be before the oldest one.
  [[nodiscard]] const Segment& holding(const ScanRequest& request) const;
  [[nodiscard]] LogPoint written() const { return {active().end, active().bytes}; }
  [[nodiscard]] Op written_op() const { return active().end.op; }
  [[nodiscard]] std::uint64_t size_bytes() const;

  [[nodiscard]] const storage::FilePtr& log_file() const { return log_file_; }
  [[nodiscard]] const storage::FilePtr& index_file() const { return index_file_; }
  [[nodiscard]] const Index& index() const { return index_; }
  [[nodiscard]] std::uint64_t index_bytes() const { return index_.entries().size() * kIndexEntryBytes; }

  // The active segment has been written up to `end`.
  void extend(const LogPoint& end, std::span<const IndexEntry> indexed);
  void cut(const LogPoint& end);
  // Starts a new active segment. Returns the files of the completed one.
  std::shared_ptr<const SegmentFiles> roll(const SegmentPage& page, storage::FilePtr log, storage::FilePtr index);
  // Undoes roll(). There is no index file until set_index_file().
  void unroll(const SegmentFiles& files);
  void set_index_file(storage::FilePtr file) { index_file_ = std::move(file); }
  void drop_oldest();

  // An LRU cache of the files of complete segments. open_files() returns null on a miss.
  [[nodiscard]] std::shared_ptr<const SegmentFiles> open_files(Op first_op);
  void keep_open(Op first_op, std::shared_ptr<const SegmentFiles> files);

 private:
  struct Open {
    Op first_op;
    std::shared_ptr<const SegmentFiles> files;
  };

  void close_files(Op first_op);

  std::deque<Segment> segments_;
  storage::FilePtr log_file_;  // these three belong to the active segment
  storage::FilePtr index_file_;
  Index index_;
  std::vector<Open> open_;  // least recently used first
};

}  // namespace sluice::log
