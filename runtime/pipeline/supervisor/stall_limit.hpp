// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>

#include "runtime/pipeline/supervisor/crew.hpp"

namespace sluice::pipeline {

// Reopens a stalled connector whose plugin call has been silent for too long, as when a proxy keeps a connection but forwards nothing.
//
// The limit is at least ten times `stall_after`, and twice the plugin's `timeout`. It doubles at each use, so a slow call ends eventually.
// The time counts anew when a sink calls wake(), and while the connector shows the condition pipeline.long_call. A node-local connector
// has no limit, because reopening would drop its port or its deleted files. Not thread-safe.
class StallLimit {
 public:
  StallLimit(const config::ConnectorConfig& config, std::chrono::milliseconds shortest);

  void enforce(const Crew& crew, Instant now);

 private:
  Instant limit_;
  Instant alive_at_{0};
};

}  // namespace sluice::pipeline
