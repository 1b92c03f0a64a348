// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/log/log_io.hpp"
#include "core/log/log_status.hpp"
#include "core/log/log_tail.hpp"
#include "core/log/write/write_scheduler.hpp"

namespace sluice::log {

// Delays a flush briefly so that it covers more entries.
// Producers that wait for an acknowledgement all return shortly after it. A synced flush therefore lingers for those that the previous one
// released; otherwise two halves of them would alternate forever. Unsynced entries wait only for the end of the event loop's turn.
class GroupCommit {
 public:
  GroupCommit(LogIo& io, const LogStatus& status, const LogTail& tail, WriteScheduler& scheduler)
      : io_(io), status_(status), tail_(tail), scheduler_(scheduler) {}

  // Whether the queued entries should wait. The scheduler is pumped when the wait ends. A pending sync request ends lingering.
  [[nodiscard]] bool should_wait(bool sync_requested);
  void on_flush_started();
  // The flush acknowledged `released` entries, and `arrived` more were queued while it ran.
  void on_flush_ended(std::size_t released, std::size_t arrived);

 private:
  [[nodiscard]] bool waits_for_end_of_turn();

  LogIo& io_;
  const LogStatus& status_;
  const LogTail& tail_;
  WriteScheduler& scheduler_;
  std::size_t linger_for_ = 0;  // queued entries; 0 when not lingering
  Clock::Monotonic flush_started_{};
  Clock::Monotonic flush_average_{};
  std::uint64_t flushes_ = 0;
  bool turn_awaited_ = false;
  bool turn_ended_ = false;
};

}  // namespace sluice::log
