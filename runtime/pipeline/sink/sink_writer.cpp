// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/sink_writer.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "runtime/changes/records.hpp"
#include "runtime/pipeline/failure.hpp"

namespace sluice::pipeline {

namespace {

// All that the sink may read until the last record of the batch is done.
struct Submission {
  Submission(const WorkerContext& context, transform::EventRule* events)
      : abi(context.cluster_id, events), latencies(context.latencies), clock(*context.clock), began(clock.monotonic()) {}
  Submission(const Submission&) = delete;
  Submission& operator=(const Submission&) = delete;
  ~Submission() { latencies->observe(Stage::kWrite, clock.monotonic() - began); }

  LaneBatch batch;
  std::map<Offset, DeadLetterReason> origins;
  SinkBatch abi;
  std::shared_ptr<StageLatencies> latencies;
  const Clock& clock;
  Instant began;
};

// The logger limits the rate of equal lines. The line therefore omits the failure's text, which can differ for every record.
// Returns whether it logged.
bool log_record_retry(const logging::Logger& log, const plugin::Outcome& failure) {
  if (failure.outcome_class == plugin::OutcomeClass::kPermanent) return false;  // belongs to another record of the batch
  const std::string status = failure.http_status == 0 ? "" : ", HTTP " + std::to_string(failure.http_status);
  log.warn("retrying failed records ({}{}); `sluice connector why` shows the details", failure.code, status);
  return true;
}

}  // namespace

void SinkWriter::continue_retries() {
  retry_ = session_.reconnect().back_off();
  failing_ = is_unproven_ = retry_.attempts() > 0;
  session_.board().update([&](ConnectorStatus& status, StateTracker&, Instant) { connector_problem_ = status.last_error; });
}

bool SinkWriter::step(Instant start) {
  stepped_at_ = start;
  session_.reopen_if_due(start);
  if (session_.ending() || backing_off(start)) return false;
  // After a failed flush, nothing is added until a flush succeeds.
  if (flush_retry_.attempts() == 0 && write_next(start)) return true;
  // A new instance may find that the failed write was stored, and so have nothing to repeat.
  if (is_unproven_ && has_committed_all()) {
    end_outage();
    log_recovery();
  }
  if (!flush_due(session_.now())) return false;
  flush(session_.now());
  return true;
}

bool SinkWriter::has_committed_all() const {
  return std::ranges::all_of(partitions_,
                             [](const auto& partition) { return partition->caught_up() && partition->lane.progress().drained(); });
}

bool SinkWriter::write_next(Instant now) {
  const std::uint64_t allowed = rate_.available(now);
  if (allowed == 0) return false;
  is_searching_ = is_searching_ && follow_search();
  for (std::size_t i = 0; i < partitions_.size(); ++i) {
    SinkPartition& partition = *partitions_[(next_partition_ + i) % partitions_.size()];
    if (is_searching_ && !partition.lane.isolated()) continue;  // its failure could end the session
    if (partition.lane.order_broken() || !partition.assigned) {
      reassign(partition);
      return true;
    }
    if (const auto verdict = partition.lane.settle_unsendable(window_of(partition))) {
      next_partition_ = (next_partition_ + i + 1) % partitions_.size();
      apply_result(partition, *verdict, now);
      return true;
    }
    if (!partition.lane.take(now, allowed, batch_)) continue;
    next_partition_ = (next_partition_ + i + 1) % partitions_.size();
    if (instance_.completes_later()) {
      submit(partition);
    } else {
      write(partition);
    }
    return true;
  }
  return false;
}

void SinkWriter::write(SinkPartition& partition) {
  const sluice_batch& batch = sink_batch_.fill(partition.assignment, batch_, partition.reader.origins());
  const std::uint32_t attempt = std::max(batch_.attempt, retry_.attempts() + 1);
  const Instant before = session_.now();
  const plugin::WriteReport report = session_.call([&] {
    if (batch_.blocks.empty()) return instance_.write(partition.assignment.ref, batch, session_.call_options(attempt));
    return instance_.write_blocks(partition.assignment.ref, batch, sink_batch_.ranges(), session_.call_options(attempt));
  });
  const Instant after = session_.now();
  session_.context().latencies->observe(Stage::kWrite, after - before);
  const LaneVerdict verdict = partition.lane.wrote(batch_, report, window_of(partition), after, session_.random());
  after_write(partition, report, verdict, after);
  batch_.clear();  // frees its buffers for the next read
  partition.dead_letters.send(after);
  partition.commit(after);
}

void SinkWriter::after_write(SinkPartition& partition, const plugin::WriteReport& report, const LaneVerdict& verdict, Instant now) {
  rate_.take(batch_.items.empty() ? verdict.taken : verdict.taken * batch_.parts() / batch_.items.size());
  for (const plugin::DurableAdvance& advance : report.others) {
    if (SinkPartition* const other = find(advance.partition)) other->lane.durable(advance.durable_next);
  }
  if (partition.lane.unflushed()) flush_timer_.accepted(now);
  if (plugin::is_rollback(report.failure)) return rewind();
  // A declined block does not show that the back end works.
  if (batch_.blocks.empty() || verdict.taken > 0 || report.failure) apply_result(partition, verdict, now);
}

void SinkWriter::rewind() {
  flush_timer_.flushed(session_.now());
  for (const auto& partition : partitions_) {
    if (!partition->lane.unflushed()) continue;
    if (partition->reader.is_redrive() || !partition->lane.rewind()) {
      return session_.fail(plugin::contract_violation("the sink rolled back records that cannot be offered again"), /*restartable=*/false);
    }
    partition->reader.rewind();
  }
}

void SinkWriter::submit(SinkPartition& partition) {
  const auto submission = std::make_shared<Submission>(session_.context(), events_.get());
  submission->batch = std::exchange(batch_, {});
  for (const LaneBatch::Item& item : submission->batch.items) {
    const auto origin = partition.reader.origins().find(item.record->offset);
    if (origin != partition.reader.origins().end()) submission->origins.insert(*origin);
  }
  const LaneBatch& batch = submission->batch;
  const sluice_batch& abi = submission->abi.fill(partition.assignment, batch, submission->origins);
  const std::uint32_t attempt = std::max(batch.attempt, retry_.attempts() + 1);
  const auto token =
      session_.call([&] { return instance_.submit(partition.assignment.ref, abi, submission, session_.call_options(attempt)); });
  const Instant after = session_.now();
  if (token) {
    rate_.take(batch.parts());
    partition.lane.submitted(*token, {submission, &batch});
    return flush_timer_.progressed(after, in_flight());
  }
  plugin::WriteReport nothing;
  nothing.accepted_next = batch.items.front().record->offset;
  nothing.failure = token.error();
  apply_result(partition, partition.lane.wrote(batch, nothing, window_of(partition), after, session_.random()), after);
}

void SinkWriter::take_completions(Instant now) {
  if (!instance_.completes_later()) return;
  const plugin::Completions arrived = instance_.completions();
  for (const plugin::Completion& completion : arrived.list) {
    SinkPartition* const partition = find(completion.partition);
    if (partition == nullptr) continue;  // the sink did not give it back when it should have
    apply_result(*partition, partition->lane.completed(completion, window_of(*partition), now, session_.random()), now);
  }
  if (!arrived.list.empty()) flush_timer_.progressed(now, in_flight());
  if (arrived.violation) session_.fail(*arrived.violation, /*restartable=*/false);
}

bool SinkWriter::in_flight() const {
  return std::ranges::any_of(partitions_, [](const auto& partition) { return partition->lane.flying(); });
}

void SinkWriter::reassign(SinkPartition& partition) {
  if (partition.assigned) {
    const auto revoked = session_.call([&] { return instance_.revoke(std::span(&partition.assignment.ref, 1), session_.call_options()); });
    partition.assigned = false;  // also if it failed
    if (!revoked) {
      // It may still hold records: only close makes sure that it does not.
      if (!session_.stopping()) session_.fail(revoked.error(), /*restartable=*/!stops_connector(revoked.error()));
      return;
    }
    take_completions(session_.now());
    partition.lane.given_back();
    flush_timer_.progressed(session_.now(), in_flight());
  }
  plugin::Assignment part = partition.assignment;
  part.committed_next = partition.lane.progress().committed_next();
  const auto assigned = session_.call([&] { return instance_.assign(std::span(&part, 1), session_.call_options(retry_.attempts() + 1)); });
  partition.assigned = assigned.has_value();
  if (assigned) return;
  if (stops_connector(assigned.error())) return session_.fail(assigned.error(), /*restartable=*/false);
  connector_failed(retry_, assigned.error(), session_.now());
}

void SinkWriter::apply_result(SinkPartition& partition, const LaneVerdict& verdict, Instant now) {
  // What was under way when another failed does not end the wait.
  if (!verdict.connector_failure && !retry_.waiting(now)) {
    retry_.succeeded();
    if (!verdict.stop && flush_retry_.attempts() == 0 && !(is_unproven_ && partition.lane.unflushed())) end_outage();
  }
  if (verdict.record_failure) partition.problem = to_problem(*verdict.record_failure, session_.context().clock->wall());
  if (verdict.record_failure && verdict.retries > 0 && log_record_retry(session_.log(), *verdict.record_failure)) failing_ = true;
  if (verdict.taken > 0 && !verdict.record_failure && !verdict.connector_failure && !verdict.stop) log_recovery();
  // Taken is no success yet: that is told when it is committed.
  session_.board().update([&](ConnectorStatus& status, StateTracker&, Instant) {
    status.retries += verdict.retries;
    status.possible_duplicates += verdict.ambiguous;
    if (verdict.record_failure) status.last_error = partition.problem;
    status.bytes_out += verdict.taken_bytes;
  });
  note_blocking_failure(partition, verdict);
  if (verdict.connector_failure) connector_failed(retry_, *verdict.connector_failure, now);
  if (verdict.stop) {
    // Broken plugins and bad configuration stay as they are: somebody has to look.
    session_.fail(*verdict.stop, /*restartable=*/false);
  }
}

void SinkWriter::note_blocking_failure(SinkPartition& partition, const LaneVerdict& verdict) {
  if (!verdict.stop && !verdict.connector_failure && verdict.retries == 0) return;
  const plugin::Outcome& failure = verdict.stop                ? *verdict.stop
                                   : verdict.connector_failure ? *verdict.connector_failure
                                                               : *verdict.record_failure;
  if (failure.outcome_class == plugin::OutcomeClass::kCancelled || failure.code == kDeadLetterRatioCode || partition.reader.is_redrive())
    return;
  BlockingRecord& blocking = *session_.context().blocking_record;
  Lane& lane = partition.lane;
  const Problem problem = to_problem(failure, session_.context().clock->wall());
  const client::LogRecord* const record = lane.first_failed();
  const bool concerns_record = failure.outcome_class != plugin::OutcomeClass::kInvalidConfig && !failure.retry_after;
  if (record != nullptr && concerns_record && lane.isolated() && lane.isolated()->contains(record->offset)) {
    const UnblockedRecord found{partition.assignment.topic, partition.assignment.partition, record->offset, problem};
    if (blocking.claim(found, changes::table_mention(record->record).has_value())) {
      session_.log().warn("offset {} of {}, partition {}, becomes a dead letter on request", found.offset, client::to_string(found.topic),
                          found.partition);
      lane.dead_letter_first_failed(failure);
      partition.has_claimed_record = true;
      return;
    }
  }
  if (const auto range = lane.failed_range()) blocking.write_failed(partition.assignment.ref, {*range, problem, verdict.stop.has_value()});
  if (verdict.stop && lane.isolated()) blocking.give_up("it has stopped with another error: " + problem.text);
}

bool SinkWriter::follow_search() {
  bool is_searching = false;
  for (const auto& partition : partitions_) {
    if (partition->lane.isolated()) partition->lane.isolate(session_.context().blocking_record->searched_range(partition->assignment.ref));
    is_searching = is_searching || partition->lane.isolated();
  }
  return is_searching;
}

void SinkWriter::connector_failed(RetrySchedule& retry, const plugin::Outcome& outcome, Instant now) {
  session_.reconnect().failed(outcome, now, session_.random().next());
  if (session_.stopping()) return;
  if (ends_session(outcome)) return session_.fail(outcome, /*restartable=*/true);
  if (retry.waiting(now)) return;  // it was under way when another failed, and says the same
  retry = session_.reconnect().back_off();
  session_.log().warn("attempt {} failed, backing off on all partitions: {}", retry.attempts(), outcome.text);
  failing_ = true;
  connector_problem_ = to_problem(outcome, session_.context().clock->wall());
  session_.board().update([&](ConnectorStatus& status, StateTracker&, Instant) {
    ++status.retries;
    status.last_error = connector_problem_;
  });
}

void SinkWriter::end_outage() {
  is_unproven_ = false;
  retry_.succeeded();
  session_.reconnect().connection_works();
  session_.reconnect().reset_back_off();
}

void SinkWriter::log_recovery() {
  if (!failing_ || connector_retry() != nullptr) return;
  if (std::ranges::any_of(partitions_, [](const auto& partition) { return partition->lane.holdup().has_value(); })) return;
  failing_ = false;
  session_.log().info("recovered: the sink accepts records again");
}

SinkPartition* SinkWriter::find(client::PartitionRef ref) const {
  const auto found = std::ranges::find_if(partitions_, [&](const auto& partition) { return partition->assignment.ref == ref; });
  return found != partitions_.end() ? found->get() : nullptr;
}

const RetrySchedule* SinkWriter::connector_retry() const {
  if (flush_retry_.attempts() > 0) return &flush_retry_;
  if (retry_.attempts() > 0) return &retry_;
  return is_unproven_ ? &session_.reconnect().back_off() : nullptr;
}

bool SinkWriter::flush_due(Instant now) const {
  if (flush_retry_.attempts() > 0) return !flush_retry_.waiting(now);
  const auto due_at = flush_timer_.due_at();
  if (!due_at) return false;
  if (now >= *due_at) return true;
  if (instance_.completes_later()) return false;
  bool idle = true;
  bool blocked = false;
  for (const auto& partition : partitions_) {
    if (partition->lane.must_flush()) return true;
    idle = idle && (partition->caught_up() || partition->lane.holdup());
    blocked = blocked || partition->lane.holdup();
  }
  if (!idle) return false;
  if (blocked || is_unproven_) return true;
  if (!flush_timer_.holds_when_idle()) return now >= flush_timer_.idle_flush_at();
  const std::atomic<bool>* const input_has_ended = session_.context().input_has_ended;
  return input_has_ended != nullptr && *input_has_ended &&
         std::ranges::none_of(partitions_, [](const auto& partition) { return partition->reader.log_has_more(); });
}

std::optional<plugin::Outcome> SinkWriter::flush_instance() {
  const Instant before = session_.now();
  plugin::FlushReport report = session_.call([&] { return instance_.flush(session_.call_options(flush_retry_.attempts() + 1)); });
  session_.context().latencies->observe(Stage::kFlush, session_.now() - before);
  for (const auto& partition : partitions_) {
    if (!report.failure) partition->lane.flushed();
    for (const plugin::DurableAdvance& advance : report.durable) {
      if (advance.partition == partition->assignment.ref) partition->lane.durable(advance.durable_next);
    }
  }
  if (plugin::is_rollback(report.failure)) rewind();
  return std::move(report.failure);
}

void SinkWriter::flush(Instant now) {
  if (const auto failure = flush_instance()) {
    if (plugin::is_rollback(failure)) return flush_retry_.succeeded();
    flush_timer_.flush_failed(now);
    if (stops_connector(*failure)) return session_.fail(*failure, /*restartable=*/false);
    return connector_failed(flush_retry_, *failure, now);
  }
  flush_timer_.flushed(now);
  const bool was_retried = flush_retry_.attempts() > 0 || is_unproven_;
  flush_retry_.succeeded();
  if (retry_.attempts() == 0) end_outage();
  if (was_retried) log_recovery();
  if (instance_.completes_later()) return flush_timer_.progressed(now, in_flight());
  session_.board().progressed(/*delivered=*/false);
  for (const auto& partition : partitions_) partition->commit(now);
}

Instant SinkWriter::wake_at(Instant now) const {
  // In a daemon of many job files, the wake-ups of quiet sinks take a quarter of the idle CPU time. New records end the wait at once.
  const bool is_quiet = !session_.config().loaded.job_data_dir.empty() && has_committed_all();
  Instant at = is_quiet ? next_shared_wake(now, 2 * kReadWaitMax) : now + kReadWaitMax;
  const auto consider = [&](Instant candidate) { at = std::min(at, candidate); };
  const bool held = backing_off(now);
  if (retry_.waiting(now)) consider(retry_.due_at());
  if (flush_retry_.waiting(now)) consider(flush_retry_.due_at());
  if (const auto due_at = flush_timer_.due_at(); due_at && !held) {
    consider(*due_at);
    if (flush_timer_.idle_flush_at() > stepped_at_) consider(flush_timer_.idle_flush_at());
  }
  bool ready = false;
  for (const auto& partition : partitions_) {
    if (const auto next = partition->lane.next_at(now); next && !held) consider(*next);
    if (const auto due_at = partition->committer.deferred_until()) consider(*due_at);
    for (const RetrySchedule* retry : partition->store_retries()) {
      if (retry->waiting(now)) consider(retry->due_at());
    }
    ready = ready || partition->lane.queued_records() > 0;
  }
  if (ready && !held && rate_.next_at() > now) consider(rate_.next_at());
  // Whatever was due already has been tried just now: a floor keeps a lane that waits for something else from spinning.
  return std::max(at, now + std::chrono::milliseconds(1));
}

void SinkWriter::show(Instant now) {
  std::optional<Instant> retry_at;
  const auto consider = [&](Instant at) { retry_at = retry_at ? std::min(*retry_at, at) : at; };
  if (const RetrySchedule* retry = connector_retry()) consider(retry->due_at());
  for (const auto& partition : partitions_) {
    if (partition->lane.doomed().empty() && std::exchange(partition->has_claimed_record, false))
      session_.context().blocking_record->dead_letter_stored();
    session_.context().blocking_record->committed(partition->assignment.ref, partition->lane.progress().committed_next());
    if (const auto record = partition->lane.holdup()) consider(record->due_at);
    for (const RetrySchedule* retry : partition->store_retries()) {
      if (retry->attempts() > 0) consider(retry->due_at());
    }
  }
  session_.board().update([&](ConnectorStatus& status, StateTracker& tracker, Instant) {
    bool lagging = false;
    status.queue_records = 0;
    status.queue_bytes = 0;
    for (const auto& partition : partitions_) {
      PartitionStatus& shown = status.partitions[partition->shown_at];
      partition->show(shown, *session_.context().clock);
      if (const RetrySchedule* all = connector_retry(); all != nullptr && !shown.next_retry_at) {
        shown.attempts = all->attempts();
        shown.next_retry_at = wall_at(*session_.context().clock, all->due_at());
        shown.problem = connector_problem_;
      }
      // Records that only wait for the configured flush interval are not a stall.
      const bool held = flush_timer_.holds_when_idle() && partition->lane.unflushed();
      lagging = lagging || (shown.lag_records > 0 && !held);
      status.queue_records += partition->lane.queued_records();
      status.queue_bytes += partition->lane.queued_bytes();
    }
    tracker.set_lagging(lagging, now);
    if (retry_at) {
      tracker.set_retry(*retry_at);
    } else {
      tracker.clear_retry();
    }
  });
}

}  // namespace sluice::pipeline
