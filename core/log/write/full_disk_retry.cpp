// SPDX-License-Identifier: Apache-2.0
#include "core/log/write/full_disk_retry.hpp"

#include <utility>

#include <fmt/format.h>

namespace sluice::log {

void FullDiskRetry::on_no_space(const Error& cause) {
  retrying_ = false;
  const bool was_full = error_.has_value();
  error_ = Error(Errc::kStorageFull, fmt::format("{}: {}", io_.directory(), cause.message()));
  if (!was_full && io_.options().on_full) io_.options().on_full(*error_);
  scheduler_.pump();  // the entries written so far can still be synced
  retry_later();
}

void FullDiskRetry::retry_now() {
  if (!is_paused() || status_.is_abandoned()) return;
  retrying_ = true;
  scheduler_.pump();
}

void FullDiskRetry::clear() {
  error_.reset();
  retrying_ = false;
}

void FullDiskRetry::retry_later() {
  if (status_.is_halted() || !io_.has_timer() || std::exchange(timer_set_, true)) return;
  io_.after(kFullRetryInterval, [this] {
    timer_set_ = false;
    if (!io_.options().may_retry || io_.options().may_retry()) return retry_now();
    retry_later();
  });
}

}  // namespace sluice::log
