// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/source_worker.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <sluice/abi/traits.h>

#include "runtime/pipeline/disk/disk_budget.hpp"
#include "runtime/pipeline/failure.hpp"

namespace sluice::pipeline {
namespace {

constexpr Instant kDrainingPoll{SLUICE_POLL_DRAIN};

}  // namespace

Ending SourceWorker::serve() {
  actions_.open();
  shown_input_ = *reported_input_ == Input::kUnknown ? Input::kUnknown : Input::kPending;
  context_.board->update([&](ConnectorStatus& status, StateTracker&, Instant) { status.input = shown_input_; });
  if (!splits_.empty() && !reconnect().back_off().waiting(now())) retry_ = reconnect().back_off();
  enter(StateTracker::Phase::kRunning);
  log_.info("running");
  show_retry();
  while (!stopping() && !ending_) {
    if (!ahead_ && !unstored_action_ && restart_for_new_layout()) break;
    maintain_conditions();
    // What was handed out already gets its answer first: somebody may wait for it.
    if (!ahead_ && !unstored_action_ && (paused() || must_wait()) && !pause()) continue;
    inbox_->run(Instant{0});
    run_action(splits_.empty() ? "has no splits" : "");
    pass_signals();
    if (ending_) break;
    if (retry_.waiting(now()) && !unstored_action_) {
      if (ahead_ || actions_.empty()) wait(retry_.due_at());
      continue;
    }
    if (now() < pacer_.next_poll_at()) {
      wait(pacer_.next_poll_at());
      continue;
    }
    remove_dropped_topics();
    if (!ahead_) look_for_splits();
    if (!ahead_ && !ending_ && (unstored_action_ ? reconnect().instance_is_unsafe() : reconnect().is_due(now()))) {
      ending_ = reopen();
      break;
    }
    if (splits_.empty() || ending_) {
      context_.board->update([&](ConnectorStatus& status, StateTracker&, Instant at) {
        idle_since_ = idle_since_.value_or(at);
        status.idle_for = at - *idle_since_;
      });
      // A worker without splits is never polled, so its instance cannot report the end.
      if (*reported_input_ != Input::kUnknown) show_input(ending_ ? Input::kPending : Input::kFinished);
      show_retry();
      finish_action(/*stored=*/false);
      if (!ending_ && actions_.empty()) wait(std::min(next_list_, now() + kPollWaitMax));
      continue;
    }
    std::optional<Polled> polled = ahead_ ? std::exchange(ahead_, std::nullopt) : poll(poll_deadline());
    if (polled) {
      take(*std::move(polled));
      finish_action(/*stored=*/false);  // no effect if the poll was stored
    } else {
      wait(rate_.next_at());
    }
    if (!uncertain_) show_retry();
  }
  close_actions();
  finish_action(/*stored=*/false);
  if (ahead_ && !uncertain_) give_back(*ahead_);
  ahead_.reset();
  if (descriptor_.drains && !ending_ && !splits_.empty()) drain();
  return ending_.value_or(Ending{});
}

void SourceWorker::drain() {
  constexpr std::uint32_t kFailuresMax = 3;
  // The rest of the time is for the last append and for closing.
  const Instant until = now() + ((end_by() - now()) * 4 / 5);
  context_.board->enter(StateTracker::Phase::kStopping);
  if (instance_paused_ && !call([&] { return instance_->resume(call_options()); })) return;
  while (!ending_ && !uncertain_ && failures_while_stopping_ < kFailuresMax && now() < until) {
    std::optional<Polled> polled = poll(kDrainingPoll);
    if (!polled) return;
    const bool last = polled->report.records == 0 && !polled->report.full;
    take(*std::move(polled));
    if (last) return;
  }
}

std::optional<SourceWorker::Polled> SourceWorker::poll(Instant wait_until) {
  const bool draining = stopping() && wait_until == kDrainingPoll;
  const std::uint64_t allowed = draining ? records_max_ : rate_.available(now());
  if (allowed == 0) return std::nullopt;

  const bool was_woken = woken_->exchange(false, std::memory_order_acq_rel);
  plugin::PollRequest request;
  request.records_max = narrow<std::uint32_t>(std::min<std::uint64_t>(allowed, records_max_));
  if (transforms_) request.records_max = std::min(request.records_max, transforms_->records_max());
  request.bytes_max = std::min(config().batching.bytes_max, kPollBytesMax);
  request.wait_until = wait_until;
  request.partitions = first_output_partitions_;
  request.batch_id = ++batch_id_;
  // A poll that waits for input is no stall; one that waits longer than it may, is.
  context_.board->update([&](ConnectorStatus&, StateTracker& tracker, Instant at) { tracker.call_begins(draining ? at : wait_until); });
  plugin::RecordSink& target = transforms_ ? static_cast<plugin::RecordSink&>(*transforms_) : *batch_;
  const Instant began = now();
  auto report = gate_.pass([&] { return instance_->poll(request, target, call_options(retry_.attempts() + 1)); });
  if (report.records > 0) context_.latencies->observe(Stage::kPoll, now() - began);
  const std::uint64_t transform_position = transforms_ ? transformer_->position() : 0;
  PolledRecords records = transforms_ ? transforms_->take() : batch_->take();
  context_.board->update([&](ConnectorStatus& status, StateTracker& tracker, Instant at) {
    tracker.call_ends();
    // A paged source that passes over empty pages asks for the next poll at once, and its state advances.
    const bool empty = report.records == 0 && !report.full && !report.failure && !(was_woken && report.state);
    idle_since_ = empty ? std::optional(idle_since_.value_or(at)) : std::nullopt;
    status.idle_for = at - idle_since_.value_or(at);
  });
  if (!draining && !records.stop && !report.failure) rate_.take(report.records);
  pacer_.polled(now(), report.records, report.full || report.records >= records_max_);
  return Polled{request.batch_id, request.wait_until, std::move(report), std::move(records), transform_position, *reported_input_};
}

Instant SourceWorker::poll_deadline() const {
  constexpr std::chrono::milliseconds kPromptPollWait{50};
  // A source that has finished waits in idle(), which the end of the job can interrupt.
  if (unstored_action_ || !actions_.empty() || *reported_input_ == Input::kFinished) return now();
  if (now() < prompt_polls_until_) return now() + kPromptPollWait;
  // In a daemon of many job files, the wake-ups of quiet sources take most of the idle CPU time.
  constexpr std::chrono::seconds kQuietAfter{10};
  const bool is_quiet = !config().loaded.job_data_dir.empty() && idle_since_ && now() - *idle_since_ > kQuietAfter;
  return is_quiet ? next_shared_wake(now(), 2 * kPollWaitMax) : now() + kPollWaitMax;
}

void SourceWorker::poll_ahead() {
  if (descriptor_.batches_in_flight_max < 2 || stopping() || paused() || ending_ || splits_are_due()) return;
  if (reconnect().is_due(now()) || restart_for_new_layout()) return;  // a busy source always has a batch ahead
  if (!actions_.empty() || (signals_ && signals_->has_result()) || !reasons_to_wait().empty()) return;
  if (dropped_topics_ && dropped_topics_->is_due(now())) return;
  // Without waiting: the answer for the batch before it must not wait for input.
  ahead_ = poll(now());
  const bool empty = ahead_ && !ahead_->report.needs_result() && !ahead_->report.state && !ahead_->report.failure && !ahead_->records.stop;
  if (!empty) return;
  ahead_.reset();
  pacer_.drained(now());
}

void SourceWorker::remove_dropped_topics() {
  if (!dropped_topics_ || ahead_ || retry_.attempts() > 0 || !dropped_topics_->is_due(now())) return;
  for (const client::TopicInfo& topic : dropped_topics_->remove_delivered(*instance_, now())) {
    log_.info("deleted the topic {}: its table is gone, and all its records are delivered", client::to_string(topic.name));
    batch_->close_route(topic.name);
    layouts_.forget(topic.name);
    if (backlog_) backlog_->forget(topic);
    for (auto& [name, split] : splits_) {
      for (const client::PartitionInfo& partition : topic.partitions) split.routed_epochs.erase(partition.ref);
    }
    // The plugin may use the number of a deleted topic again, so only a new session frees it.
    if (++removed_topics_ == kSourceTopicsMax / 16) stop(now() + context_.shutdown_deadline);
  }
}

void SourceWorker::take(Polled polled) {
  plugin::PollReport& report = polled.report;
  const bool is_empty = report.records == 0 && !report.full && !report.failure;
  if (polled.input != Input::kFinished || !is_empty) show_input(polled.input == Input::kUnknown ? Input::kUnknown : Input::kPending);
  if (polled.records.stop) {
    give_back(polled);
    const bool restartable = polled.records.stop->outcome_class == plugin::OutcomeClass::kTransient;
    return fail_session(*std::move(polled.records.stop), restartable);
  }
  if (report.failure || polled.records.incomplete) forget(polled);
  if (report.failure) return poll_failed(*report.failure);
  handover_.has_read_records = handover_.has_read_records || report.records > 0;
  if (polled.records.incomplete) {
    report_result(polled, /*stored=*/false);
    context_.board->update([](ConnectorStatus& status, StateTracker&, Instant) { ++status.nacks; });
    if (polled.records.back_off) poll_failed(*polled.records.back_off, Culprit::kHost);
    return;
  }
  // A source that says the same at every idle poll must not fill the log with it.
  const client::SourceState* const known = report.split ? &splits_.at(*report.split).state : nullptr;
  const bool same_state = report.state && known->state_version == descriptor_.state_version && *report.state == known->bytes;
  if (report.records == 0 && same_state) report.state.reset();
  if (report.records == 0 && !report.state) {
    if (retry_.attempts() > 0) log_.info("recovered: attempt {} succeeded", retry_.attempts() + 1);
    retry_.succeeded();
    if (has_listed_) reconnect().reset_back_off();
    report_result(polled, /*stored=*/true);
    finish_action(/*stored=*/true);
    if (is_empty) show_input(polled.input);
    if (!report.full) idle(polled.wait_until);
    return;
  }
  deliver(polled);
  if (is_empty && retry_.attempts() == 0 && !ending_) show_input(polled.input);
  if (report.records == 0 && retry_.attempts() == 0) idle(polled.wait_until);
}

void SourceWorker::show_input(Input input) {
  if (input == Input::kFinished && (!has_listed_ || !unread_.empty())) input = Input::kPending;
  if (std::exchange(shown_input_, input) == input) return;
  context_.board->update([&](ConnectorStatus& status, StateTracker&, Instant) { status.input = input; });
}

void SourceWorker::give_back(const Polled& polled) {
  forget(polled);
  if (polled.report.failure) count_failure(*polled.report.failure);
  if (!polled.report.needs_result()) return;
  const auto told = gate_.pass([&] { return instance_->on_result(polled.batch_id, /*acknowledged=*/false, call_options()); });
  if (!told) count_failure(told.error());
}

void SourceWorker::forget(const Polled& polled) {
  if (transforms_) transformer_->forget_from(polled.transform_position);
}

void SourceWorker::idle(Instant until) {
  if (shown_input_ == Input::kFinished) until = now() + kPollWaitMax;
  while (!stopping() && !woken() && !paused() && actions_.empty() && now() < until) wait(until);
}

// After the first record, a refusal is more often an expired token or a rate limit than a wrong setting.
void SourceWorker::limit_refusals(plugin::Outcome& outcome) {
  constexpr std::uint32_t kRefusalsMax = 3;
  constexpr std::array kRefusalStatuses{400, 401, 403, 404, 405, 406, 410, 415, 422};
  if (!context_.is_one_off || handover_.has_read_records || stops_connector(outcome)) return;
  const bool is_refusal = std::ranges::count(kRefusalStatuses, outcome.http_status) > 0 && !outcome.retry_after;
  refusals_ = is_refusal ? std::min(refusals_, retry_.attempts()) + 1 : 0;
  if (refusals_ >= kRefusalsMax) outcome.outcome_class = plugin::OutcomeClass::kFatal;
}

void SourceWorker::poll_failed(plugin::Outcome outcome, Culprit culprit) {
  if (stopping()) {
    ++failures_while_stopping_;
    return;
  }
  limit_refusals(outcome);
  if (stops_connector(outcome)) return fail_session(outcome, /*restartable=*/false);
  if (ends_session(outcome)) return fail_session(outcome, /*restartable=*/true);
  // A new instance would restart the count of refusals.
  if (culprit == Culprit::kPlugin && (refusals_ == 0 || handover_.has_read_records)) {
    count_failure(outcome);
    retry_ = reconnect().back_off();
  } else {
    retry_.failed(now(), random_.next(), outcome.retry_after);
  }
  log_.warn("attempt {} failed: {}", retry_.attempts(), outcome.text);
  context_.board->update([&](ConnectorStatus& status, StateTracker&, Instant) {
    ++status.retries;
    status.last_error = to_problem(outcome, context_.clock->wall());
  });
}

bool SourceWorker::report_result(const Polled& polled, bool stored) {
  if (!polled.report.needs_result()) return true;
  const auto told = call([&] { return instance_->on_result(polled.batch_id, stored, call_options()); });
  if (!told) {
    log_.warn("on_result failed, {}: {}", stored ? "the records are in the log" : "the records are not in the log", told.error().text);
    context_.board->report(told.error());
    if (stops_connector(told.error()) || ends_session(told.error())) fail_session(told.error(), ends_session(told.error()));
    count_failure(told.error());
  }
  return told.has_value();
}

void SourceWorker::deliver(Polled& polled) {
  const plugin::PollReport& report = polled.report;
  context_.board->update([](ConnectorStatus&, StateTracker& tracker, Instant now) { tracker.set_lagging(true, now); });
  if (backlog_) backlog_->count(polled.records);
  const auto appended = append_all(polled);
  if (!uncertain_ && !appended && outcome_is_unknown(appended.error())) {
    // A nack would repeat records that may be stored. A new session fences this append and reads the state from the log.
    uncertain_ = true;
    fail_session(to_outcome(appended.error()), /*restartable=*/true);
  }
  if (uncertain_) return;  // the log knows; on_result would be a guess
  if (report_result(polled, appended.has_value())) {
    if (report.records > 0) reconnect().connection_works();
    reconnect().reset_back_off();
  }
  context_.board->update([&](ConnectorStatus& status, StateTracker& tracker, Instant now) {
    tracker.set_lagging(false, now);
    status.bytes_in += report.bytes;
    if (appended) status.bytes_out += report.bytes;
    if (appended) rejections_.show(polled.records, config(), context_.clock->wall(), status.conditions);
    if (!appended && report.records > 0) ++status.nacks;
  });
  if (appended) {
    context_.roster->show(*report.split, splits_.at(*report.split).state);
    if (retry_.attempts() > 0) log_.info("recovered: attempt {} succeeded", retry_.attempts() + 1);
    retry_.succeeded();
    finish_action(/*stored=*/true);
    context_.board->progressed(/*delivered=*/polled.records.records > 0);
    if (context_.disk_budget != nullptr) context_.disk_budget->count(report.bytes);
    return;
  }
  forget(polled);
  // What came after it can only follow it.
  if (ahead_) give_back(*std::exchange(ahead_, std::nullopt));
  plugin::Outcome outcome = to_outcome(appended.error());
  if (appended.error().is(client::Errc::kPartitionLimit)) {
    // Splits that have ended make room for its state.
    outcome.outcome_class = plugin::OutcomeClass::kTransient;
    context_.roster->report_no_room();
  }
  // The partition lacks the base of a patch, for example after it lost unsynced entries. A new session reads what it has.
  if (appended.error().is(client::Errc::kStateSequence)) return fail_session(outcome, /*restartable=*/true);
  if (stops_connector(outcome)) return fail_session(outcome, /*restartable=*/false);
  if (partition_is_gone(appended.error())) return fail_session(outcome, /*restartable=*/true);
  poll_failed(outcome, Culprit::kHost);
}

bool SourceWorker::pause() {
  log_.info("pausing");
  const auto paused_now = call([&] { return instance_->pause(call_options()); });
  instance_paused_ = true;
  if (!paused_now) poll_failed(paused_now.error());
  hold_polls();
  if (stopping() || ending_) return false;
  instance_paused_ = false;
  const auto resumed = call([&] { return instance_->resume(call_options()); });
  context_.board->enter(StateTracker::Phase::kRunning);
  if (!resumed) poll_failed(resumed.error());
  return !ending_;
}

void SourceWorker::show_retry() {
  context_.board->update([&](ConnectorStatus&, StateTracker& tracker, Instant) {
    if (retry_.attempts() > 0) {
      tracker.set_retry(retry_.due_at());
    } else if (!unread_.empty()) {
      tracker.set_retry(next_list_);
    } else {
      tracker.clear_retry();
    }
  });
}

void SourceWorker::wind_down() {
  (void)end_by();
  enter(StateTracker::Phase::kStopping);
  const auto closed = call([&] { return instance_->close(call_options()); });
  if (!closed && !ends_session(closed.error()) && !reconnect().is_reopening()) log_.warn("close failed: {}", closed.error().text);
  destroy(std::move(instance_));
}

void SourceWorker::fail_session(plugin::Outcome outcome, bool restartable) {
  if (!ending_) ending_ = failed(std::move(outcome), restartable);
}

}  // namespace sluice::pipeline
