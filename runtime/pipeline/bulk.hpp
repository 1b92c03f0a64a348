// SPDX-License-Identifier: Apache-2.0
// Batch sizes and pacing for connectors with the `bulk` capability. No I/O.
//
// Beyond 1000 records, a bulk source's batch grows only to 1.5 MiB per partition, or to 1 MiB in all with transforms. With transforms that
// stay on one thread, or in a plugin's own process, `max_records` defaults to 1000.
#pragma once

#include <chrono>
#include <cstdint>

#include "runtime/config/connector_config.hpp"
#include "runtime/pipeline/pacer.hpp"

namespace sluice::pipeline {

// Returns the limits that apply to a connector. For a bulk connector, record limits that the configuration leaves out are ten times
// their defaults. Other connectors keep the defaults and are never paced.
[[nodiscard]] config::BatchingConfig effective_batching(config::BatchingConfig configured, bool bulk);
// Returns the limits of a sink that writes objects. Unless they are configured, it is flushed after five minutes or a million records.
[[nodiscard]] config::BatchingConfig object_batching(config::BatchingConfig configured);

// Spaces out the polls of a source with a steady trickle, so that records share an append and its fsync.
class PollPacer {
 public:
  // A fast origin can look drained for a moment. Pacing stays off for this long after a large poll.
  static constexpr std::chrono::seconds kBacklogMemory{1};
  static constexpr std::uint64_t kLargePollRecords = 1000;

  PollPacer() = default;
  explicit PollPacer(std::chrono::milliseconds interval) : pacer_(interval) {}

  // `full`: the poll reached a batch limit.
  void polled(Instant now, std::uint64_t records, bool full);
  // The poll right after a batch was empty.
  void drained(Instant now);
  [[nodiscard]] Instant next_poll_at() const { return pacer_.next_at(); }

 private:
  Pacer pacer_;
  Instant backlog_until_{0};
  std::uint64_t records_ = 0;  // since the source was last drained
};

}  // namespace sluice::pipeline
