// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/bulk.hpp"

#include <algorithm>
#include <utility>

namespace sluice::pipeline {

config::BatchingConfig effective_batching(config::BatchingConfig configured, bool bulk) {
  constexpr std::uint64_t kGrowth = 10;
  if (!bulk) {
    configured.min_interval = {};
    return configured;
  }
  if (configured.unacked_records_is_default) configured.unacked_records_max *= kGrowth;
  if (configured.records_is_default) {
    configured.records_max = static_cast<std::uint32_t>(std::min(configured.records_max * kGrowth, configured.unacked_records_max));
  }
  return configured;
}

config::BatchingConfig object_batching(config::BatchingConfig configured) {
  if (configured.flush_interval_is_default) configured.flush_interval = std::chrono::minutes(5);
  if (configured.unacked_records_is_default) configured.unacked_records_max = 1'000'000;
  return configured;
}

void PollPacer::polled(Instant now, std::uint64_t records, bool full) {
  records_ += records;
  if (full || records >= kLargePollRecords) backlog_until_ = now + kBacklogMemory;
}

void PollPacer::drained(Instant now) {
  const std::uint64_t records = std::exchange(records_, 0);
  if (now >= backlog_until_) pacer_.count(now, records);
}

}  // namespace sluice::pipeline
