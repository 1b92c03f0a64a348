// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <utility>

#include "runtime/pipeline/sink/delivery_marker.hpp"
#include "runtime/pipeline/sink/lane.hpp"
#include "runtime/pipeline/sink/sink_session.hpp"

namespace sluice::pipeline {

// Commits the settled prefix of one partition's lane, with at most one commit in flight. Worker thread only.
class OffsetCommitter {
 public:
  OffsetCommitter(SinkSession& session, const plugin::Assignment& assignment, Lane& lane, std::optional<DeliveryMarker> marker,
                  std::function<void()> on_committed)
      : session_(session),
        assignment_(assignment),
        lane_(lane),
        marker_(std::move(marker)),
        on_committed_(std::move(on_committed)),
        retry_(session.context().retries.connector) {}

  // Keeps commits `batching.min_interval` apart, unless the next write waits for the commit.
  void commit(Instant now);
  void commit_at_once(Instant now);
  // Returns when a commit that commit() has put off is due.
  [[nodiscard]] std::optional<Instant> deferred_until() const { return deferred_ ? std::optional(next_commit_at_) : std::nullopt; }
  // True if a shutdown has no commit to wait for: everything is committed, or committing fails.
  [[nodiscard]] bool settled() const { return !lane_.commit_in_flight() && (retry_.attempts() > 0 || !lane_.progress().committable()); }
  [[nodiscard]] const RetrySchedule& retry() const { return retry_; }

 private:
  void send(const PartitionProgress::Commit& prefix);
  void on_reply(const Result<void>& result);

  SinkSession& session_;
  const plugin::Assignment& assignment_;
  Lane& lane_;
  std::optional<DeliveryMarker> marker_;
  std::function<void()> on_committed_;
  RetrySchedule retry_;
  Instant next_commit_at_{0};
  bool deferred_ = false;
};

}  // namespace sluice::pipeline
