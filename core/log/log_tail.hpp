// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "core/log/entry_log.hpp"
#include "core/log/segment_list.hpp"

namespace sluice::log {

using Entries = std::vector<entry::SharedEntry>;

// The in-memory end of a log: its head, the entries queued for writing, and a cache of the newest entries. It stamps new entries and
// checks that they continue the log. Does no I/O.
class LogTail {
 public:
  LogTail(const LogOptions& options, const SegmentList& segments, const RecoveredLog& recovered);

  // See the EntryLog methods of the same names.
  [[nodiscard]] const LogHead& head() const { return head_; }
  [[nodiscard]] std::uint64_t epoch() const { return epoch_; }
  [[nodiscard]] std::optional<Offset> mint_from() const { return mint_from_; }
  [[nodiscard]] std::uint64_t bytes_since_checkpoint() const { return bytes_since_checkpoint_; }
  [[nodiscard]] entry::EntryStamp next_stamp(const entry::EntryDraft& draft, TimestampUs now, bool must_sync) const;

  // Queues all of the entries or none. Errors: log.out_of_sequence.
  [[nodiscard]] Result<void> append(Entries entries);
  [[nodiscard]] std::size_t queued() const { return queued_.size(); }
  [[nodiscard]] const entry::EntryHeader& next_queued() const { return queued_.front().header(); }
  [[nodiscard]] entry::SharedEntry dequeue();
  void requeue(const Entries& entries) { queued_.insert(queued_.begin(), entries.begin(), entries.end()); }
  void clear_queue() { queued_.clear(); }

  // The cache is contiguous up to the head and includes every unwritten entry.
  [[nodiscard]] bool is_cached(Op op) const { return !cache_.empty() && op >= cache_.front().header().op; }
  [[nodiscard]] bool is_cached(Offset offset) const { return !cache_.empty() && offset >= cache_.front().header().base_offset; }
  [[nodiscard]] const entry::EntryHeader& cached_header(Op op) const { return cache_[op - cache_.front().header().op].header(); }
  [[nodiscard]] Entries read_cached(const ScanRequest& request) const;
  // Drops the entries up to `cold`, and shrinks the cache to LogOptions::hot_bytes, as far as its entries are written.
  void evict(Op cold = Op{0});

  // Makes `target` the head. The segment list must have been cut already.
  void forget_after(const LogHead& target);
  void begin_epoch() { ++epoch_; }
  // These bytes no longer count towards the next checkpoint.
  void discount(std::uint64_t bytes) { bytes_since_checkpoint_ -= std::min(bytes_since_checkpoint_, bytes); }

 private:
  [[nodiscard]] Result<void> check_first(const entry::EntryHeader& header) const;
  void place(const entry::EntryHeader& header);

  const LogOptions& options_;
  const SegmentList& segments_;
  LogHead head_;
  Op segment_first_op_;  // these two describe the newest segment as it will be once the queue is written
  std::uint64_t segment_bytes_;
  std::uint64_t epoch_;  // ahead of the epoch on disk while a truncation runs
  std::optional<Offset> mint_from_;
  std::uint64_t bytes_since_checkpoint_;
  std::deque<entry::SharedEntry> queued_;  // bounded by the owner's admission control
  std::deque<entry::SharedEntry> cache_;
  std::uint64_t cache_bytes_ = 0;
};

}  // namespace sluice::log
