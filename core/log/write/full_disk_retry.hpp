// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "core/log/log_io.hpp"
#include "core/log/log_status.hpp"
#include "core/log/write/write_scheduler.hpp"

namespace sluice::log {

// The full-disk condition of a log. Writing pauses, and is retried every kFullRetryInterval until all failed work has succeeded.
class FullDiskRetry {
 public:
  FullDiskRetry(LogIo& io, const LogStatus& status, WriteScheduler& scheduler) : io_(io), status_(status), scheduler_(scheduler) {}

  // log.storage_full while the condition lasts.
  [[nodiscard]] const std::optional<Error>& error() const { return error_; }
  [[nodiscard]] bool is_paused() const { return error_ && !retrying_; }
  [[nodiscard]] bool is_retrying() const { return retrying_; }

  void on_no_space(const Error& cause);
  // Resumes writing if it is paused.
  void retry_now();
  void clear();

 private:
  void retry_later();

  LogIo& io_;
  const LogStatus& status_;
  WriteScheduler& scheduler_;
  std::optional<Error> error_;
  bool retrying_ = false;
  bool timer_set_ = false;
};

}  // namespace sluice::log
