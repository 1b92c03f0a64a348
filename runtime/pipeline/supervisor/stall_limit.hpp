// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>

#include "runtime/pipeline/supervisor/crew.hpp"

namespace sluice::pipeline {

// Reopens a stalled connector whose plugin call has been silent for too long, as when a proxy keeps a connection but forwards nothing.
//
// The limit is at least ten times `stall_after`, and twice the plugin's `timeout`. It doubles at each use, so a slow call ends eventually.
// It goes back after twelve times its first value without such a call. An earlier reset would cancel each of a series of slow calls.
//
// The time counts anew when the call or a sink's thread calls wake(), and while the connector shows the condition pipeline.long_call. A
// node-local connector has no limit, because reopening would drop its port or its deleted files. Not thread-safe.
class StallLimit {
 public:
  StallLimit(const config::ConnectorConfig& config, std::chrono::milliseconds shortest);

  void enforce(const Crew& crew, Instant now);

 private:
  // Such a call is not abandoned, because the connector recovers if it ever returns.
  void report_ignored_cancellations(const Crew& crew, Instant now);

  const Instant first_limit_;
  Instant limit_ = first_limit_;
  Instant slow_at_{0};  // when a call was last seen beyond first_limit_
  std::map<const Runner*, Instant> cancelled_at_;
  Instant alive_at_{0};
};

}  // namespace sluice::pipeline
