// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "runtime/pipeline/rate_limit.hpp"
#include "runtime/pipeline/sink/flush_timer.hpp"
#include "runtime/pipeline/sink/sink_batch.hpp"
#include "runtime/pipeline/sink/sink_partition.hpp"

namespace sluice::pipeline {

using SinkPartitions = std::vector<std::unique_ptr<SinkPartition>>;

// Moves batches from the lanes into the plugin, round robin, and flushes it. Owns the rate limit and the back-off after failures that
// concern the whole connector. Worker thread only.
class SinkWriter {
 public:
  // `partitions` may change between calls.
  SinkWriter(SinkSession& session, plugin::SinkInstance& instance, const SinkPartitions& partitions, const config::BatchingConfig& batching)
      : session_(session),
        instance_(instance),
        partitions_(partitions),
        events_(transform::EventRule::for_sink(session.config().event_json)),
        sink_batch_(session.context().cluster_id, events_.get()),
        rate_(rate_of(session.context()), session.now()),
        flush_timer_(instance.completes_later() ? std::chrono::milliseconds(0) : batching.flush_interval, batching.min_interval),
        retry_(session.context().retries.connector),
        flush_retry_(session.context().retries.connector) {}

  // Continues the retries of the previous instance, if there was one. Call it before the first step.
  void continue_retries();
  // Writes one batch or flushes. Returns false if there was nothing to do; wake_at() then says when to call again.
  [[nodiscard]] bool step(Instant start);
  [[nodiscard]] Instant wake_at(Instant now) const;

  // Passes the completions of an asynchronous sink to the lanes.
  void take_completions(Instant now);
  [[nodiscard]] bool in_flight() const;

  [[nodiscard]] bool has_unflushed() const { return flush_timer_.due_at().has_value(); }
  void request_flush() { flush_timer_.request(); }
  // Flushes and commits, or schedules a retry.
  void flush(Instant now);
  // Only flushes and tells the lanes what is durable. Returns the failure, if any.
  [[nodiscard]] std::optional<plugin::Outcome> flush_instance();

  // Publishes the progress and the pending retries on the status board.
  void show(Instant now);

 private:
  [[nodiscard]] bool has_committed_all() const;
  [[nodiscard]] bool write_next(Instant now);
  void write(SinkPartition& partition);
  void after_write(SinkPartition& partition, const plugin::WriteReport& report, const LaneVerdict& verdict, Instant now);
  // The sink has lost the records that it had accepted, so they are read again.
  void rewind();
  void submit(SinkPartition& partition);
  // Revokes and assigns a partition whose order was broken by a failure.
  void reassign(SinkPartition& partition);
  void apply_result(SinkPartition& partition, const LaneVerdict& verdict, Instant now);
  // Tells BlockingRecord of a failure that holds up the partition, and dead-letters the record that a search was looking for.
  void note_blocking_failure(SinkPartition& partition, const LaneVerdict& verdict);
  // Ends the isolation of records when the search has ended. Returns whether it is still running.
  [[nodiscard]] bool follow_search();
  void connector_failed(RetrySchedule& retry, const plugin::Outcome& outcome, Instant now);
  void end_outage();
  [[nodiscard]] bool flush_due(Instant now) const;
  [[nodiscard]] bool backing_off(Instant now) const { return retry_.waiting(now) || flush_retry_.waiting(now); }
  // The retry that holds up all partitions, or null.
  [[nodiscard]] const RetrySchedule* connector_retry() const;
  // Call after a success. Logs once per outage, when no retry is pending any more.
  void log_recovery();
  [[nodiscard]] SinkPartition* find(client::PartitionRef ref) const;
  [[nodiscard]] OutcomeWindow& window_of(const SinkPartition& partition) {
    return partition.reader.is_redrive() ? redrive_window_ : *session_.context().outcomes;
  }

  SinkSession& session_;
  plugin::SinkInstance& instance_;
  const SinkPartitions& partitions_;
  std::size_t next_partition_ = 0;
  LaneBatch batch_;
  std::unique_ptr<transform::EventRule> events_;
  SinkBatch sink_batch_;
  OutcomeWindow redrive_window_{1.0};  // dead letters that fail again do not count towards the dead-letter ratio
  RateLimit rate_;
  Instant stepped_at_{0};
  FlushTimer flush_timer_;
  RetrySchedule retry_;
  RetrySchedule flush_retry_;                 // separate, because an accepted write does not show that flushing works again
  std::optional<Problem> connector_problem_;  // the reason for either retry
  bool failing_ = false;                      // a retry was logged, and no recovery since
  bool is_searching_ = true;                  // a lane may be isolating records
  bool is_unproven_ = false;                  // this instance replaces a failed one, and has made nothing durable yet
};

}  // namespace sluice::pipeline
