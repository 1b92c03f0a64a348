// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "core/log/log_io.hpp"
#include "core/log/log_status.hpp"
#include "core/log/log_tail.hpp"
#include "core/log/read/read_ahead.hpp"
#include "core/log/segment_list.hpp"

namespace sluice::log {

// The result of a read from `from`. `segment` and `end` let the next read resume without an index lookup.
[[nodiscard]] ReadResult make_read_result(Offset from, Entries entries, Op segment = {}, const LogPoint& end = {});

// Reads and verifies the next pieces of the log while a sequential reader processes the current one. A piece serves only a request for the
// exact offset at which it continues. The prefetcher reports no errors: the reader falls back to an ordinary read, which does.
class Prefetcher {
 public:
  using Retry = std::function<void(const ReadRequest&, Completion<ReadResult>)>;

  // `retry` repeats a request that has waited for its piece.
  Prefetcher(LogIo& io, const LogStatus& status, SegmentList& segments, const LogTail& tail, Retry retry)
      : io_(io), status_(status), segments_(segments), tail_(tail), retry_(std::move(retry)) {}

  // Serves the request now or when its piece arrives. Returns false, leaving `done` untouched, if it cannot.
  [[nodiscard]] bool try_read(const ReadRequest& request, Op up_to, Completion<ReadResult>& done);
  // An ordinary read has ended at `next`. A request for that offset counts as sequential.
  void on_read(Offset next);
  void clear() { readers_.clear(); }

 private:
  [[nodiscard]] bool is_enabled() const { return io_.options().read_ahead && io_.options().clock != nullptr; }
  [[nodiscard]] Clock::Monotonic now() const { return io_.options().clock->monotonic(); }
  void fill(ReadAhead::Reader& reader, Op up_to, const std::optional<ReadCursor>& cursor);
  [[nodiscard]] bool start_piece(ReadAhead::Reader& reader, Op up_to, const std::optional<ReadCursor>& cursor);
  void watch_for_idle();

  LogIo& io_;
  const LogStatus& status_;
  SegmentList& segments_;
  const LogTail& tail_;
  Retry retry_;
  ReadAhead readers_;
  bool watching_ = false;
};

}  // namespace sluice::log
