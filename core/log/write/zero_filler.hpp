// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "core/log/log_io.hpp"
#include "core/log/log_status.hpp"
#include "core/log/segment_list.hpp"
#include "core/log/write/prewriter.hpp"
#include "core/log/write/write_scheduler.hpp"

namespace sluice::log {

// Writes the zeros that the Prewriter plans ahead of the active segment's entries, so that small flushes do not grow the file.
// It trims them when the log goes idle or the disk fills up.
class ZeroFiller {
 public:
  ZeroFiller(LogIo& io, const LogStatus& status, const SegmentList& segments, WriteScheduler& scheduler);

  // A flush of `bytes` that ends at `end` has started. Zeros are written beyond it, concurrently.
  void on_flush_started(std::uint64_t end, std::uint64_t bytes);
  void on_flush_ended() { ++flushes_; }
  // Starts a trim if one is due, and returns whether it did. No other job may use the file.
  bool start_trim();
  // Another component has cut the zeros off.
  void on_trimmed() { plan_.cut(); }

  [[nodiscard]] bool is_filling() const { return plan_.under_way(); }
  [[nodiscard]] bool is_trimming() const { return trimming_; }
  // Whether a write up to `end` would overlap the zeros being written.
  [[nodiscard]] bool blocks(std::uint64_t end) const { return plan_.blocks(end); }
  // The position at which the zeros start, if there are any.
  [[nodiscard]] std::optional<std::uint64_t> zeros_at() const;

 private:
  void on_filled(Persisted outcome);
  void watch_for_idle();

  LogIo& io_;
  const LogStatus& status_;
  const SegmentList& segments_;
  WriteScheduler& scheduler_;
  Prewriter plan_;
  std::uint64_t flushes_ = 0;
  bool watching_ = false;
  bool trim_due_ = false;
  bool trimming_ = false;
};

}  // namespace sluice::log
