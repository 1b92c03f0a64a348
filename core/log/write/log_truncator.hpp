// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <utility>

#include "core/log/log_io.hpp"
#include "core/log/log_tail.hpp"
#include "core/log/segment_list.hpp"
#include "core/log/write/log_syncer.hpp"
#include "core/log/write/segment_roller.hpp"

namespace sluice::log {

// Removes uncommitted entries from the end of a replicated log after a view change. It finds the byte at which the last kept entry ends,
// cuts the in-memory state, records the decision durably in the frontier, and only then shortens the files.
class LogTruncator {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    // The entries after `op` are gone from memory. The files are being cut.
    virtual void on_entries_cut(Op op) = 0;
    // One of these two ends every start(). A rejected truncation has changed nothing.
    virtual void on_truncation_rejected(Error error) = 0;
    virtual void on_files_cut(Result<void> outcome) = 0;
  };

  LogTruncator(LogIo& io, SegmentList& segments, LogTail& tail, LogSyncer& syncer, SegmentRoller& roller, Listener& listener)
      : io_(io), segments_(segments), tail_(tail), syncer_(syncer), roller_(roller), listener_(listener) {}

  // Whether the log may be truncated after `op`. Errors: log.committed, log.unknown_entry.
  [[nodiscard]] Result<void> check(Op op) const;
  void request(Op op, U128 id, Completion<void> done) { request_ = Request{op, id, std::move(done)}; }
  // The last op to keep, from request() until complete().
  [[nodiscard]] std::optional<Op> target() const { return request_ ? std::optional(request_->op) : std::nullopt; }
  // No other job may be writing, and every unwritten entry must be in the tail's queue.
  void start();
  [[nodiscard]] bool is_running() const { return running_; }
  // Responds to the request, if there is one.
  void complete(Result<void> outcome);

 private:
  struct Request {
    Op op;
    U128 id;
    Completion<void> done;
  };
  struct Job;

  void locate_in(const Segment& segment);
  // `head` is the new head. `written` is the new end of the files, which is earlier if `head` is still queued.
  void cut(LogHead head, LogPoint written);
  void reject(Error error);

  LogIo& io_;
  SegmentList& segments_;
  LogTail& tail_;
  LogSyncer& syncer_;
  SegmentRoller& roller_;
  Listener& listener_;
  std::optional<Request> request_;
  bool running_ = false;
};

}  // namespace sluice::log
