// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/blocking_record.hpp"

#include <utility>

namespace sluice::pipeline {

void BlockingRecord::write_failed(client::PartitionRef partition, FailedRange range) {
  const std::lock_guard lock(mutex_);
  if (is_searching_) return;
  partition_ = partition;
  range_ = range;
  has_failed_write_ = true;
}

std::optional<FailedRange> BlockingRecord::searched_range(client::PartitionRef partition) const {
  const std::lock_guard lock(mutex_);
  return is_searching_ && has_failed_write_ && partition == partition_ ? std::optional(range_) : std::nullopt;
}

bool BlockingRecord::claim(UnblockedRecord record) {
  const std::lock_guard lock(mutex_);
  // A session may end before it has stored the dead letter, and the next one then claims the same record.
  if (!is_searching_ || (claimed_ && claimed_->offset != record.offset)) return false;
  range_.end = record.offset.next();
  claimed_ = std::move(record);
  changed_.notify_all();
  return !claimed_->is_change_event;
}

void BlockingRecord::committed(client::PartitionRef partition, Offset committed_next) {
  if (!has_failed_write_) return;
  const std::lock_guard lock(mutex_);
  if (partition != partition_ || committed_next < range_.end) return;
  has_failed_write_ = false;
  changed_.notify_all();
}

bool BlockingRecord::begin_search() {
  const std::lock_guard lock(mutex_);
  return has_failed_write_ && !std::exchange(is_searching_, true);
}

bool BlockingRecord::wait(std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, timeout, [this] { return !has_failed_write_ || (claimed_ && claimed_->is_change_event); });
}

std::optional<UnblockedRecord> BlockingRecord::end_search() {
  const std::lock_guard lock(mutex_);
  is_searching_ = false;
  return std::exchange(claimed_, std::nullopt);
}

void BlockingRecord::forget() {
  const std::lock_guard lock(mutex_);
  if (!is_searching_) has_failed_write_ = false;
}

}  // namespace sluice::pipeline
