// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/runner.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "runtime/base/crash_handler.hpp"
#include "runtime/pipeline/not_running.hpp"
#include "runtime/pipeline/source/source_worker.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::pipeline {

namespace {

constexpr std::chrono::seconds kRedriveAnswerMax{10};  // a sink that hangs in a call does not take requests

std::chrono::steady_clock::time_point time_point_of(Instant at) {
  return std::chrono::steady_clock::time_point{std::chrono::duration_cast<std::chrono::steady_clock::duration>(at)};
}

}  // namespace

void leave_behind(std::thread thread) {
  static std::mutex mutex;
  static auto* const threads = new std::vector<std::thread>;
  const std::lock_guard lock(mutex);
  threads->push_back(std::move(thread));
}

Runner::Runner(WorkerContext context, bool paused, std::optional<plugin::Outcome> held_back)
    : context_(std::move(context)),
      held_back_(std::move(held_back)),
      restart_retry_(
          RetryPolicy{.max_attempts = UINT32_MAX, .base_delay = config().restart.base_delay, .max_delay = config().restart.max_delay}),
      paused_(paused) {}

void Runner::start() {
  thread_ = std::thread([self = shared_from_this()] { self->run(); });
}

void Runner::run() {
  const crash::Blame blame(config().key);
  if (held_back_) context_.board->report(*held_back_);
  if (!held_back_ || between_sessions({.failure = held_back_, .restartable = false}, context_.clock->monotonic())) run_sessions();
  context_.board->enter(StateTracker::Phase::kStopped);
  const std::lock_guard lock(mutex_);
  finished_ = true;
  changed_.notify_all();
}

void Runner::run_sessions() {
  std::optional<Handover> handover;
  for (;;) {
    std::shared_ptr<Worker> worker;
    {
      const std::lock_guard lock(mutex_);
      if (restart_) handover.reset();
      restart_ = false;
      changed_.notify_all();
      if (stop_) return;
      if (config().type == config::ConnectorType::kSink) {
        sink_ = std::make_shared<SinkWorker>(context_);
        worker_ = sink_;
      } else {
        worker_ = std::make_shared<SourceWorker>(context_);
      }
      context_.is_first_session = false;
      worker_->set_paused(paused_);
      worker = worker_;
    }
    const Instant began = context_.clock->monotonic();
    const Ending ending = worker->run(handover);
    handover = ending.reconnects ? std::optional(worker->handover()) : std::nullopt;
    {
      const std::lock_guard lock(mutex_);
      worker_.reset();
      sink_.reset();
    }
    worker.reset();
    if (!between_sessions(ending, began)) return;
  }
}

bool Runner::between_sessions(const Ending& ending, Instant session_began) {
  std::unique_lock lock(mutex_);
  if (stop_) return false;
  if (ending.reconnects && !restart_) return true;
  if (ending.failure && !restart_) {
    context_.board->enter(StateTracker::Phase::kError);
    const auto called = [&] { return stop_ || restart_; };
    if (ending.restartable && config().restart.enabled) {
      const Instant now = context_.clock->monotonic();
      if (now - session_began > config().restart.max_delay) restart_retry_.succeeded();
      restart_retry_.failed(now, system_random().next());
      context_.board->update([&](ConnectorStatus&, StateTracker& tracker, Instant) { tracker.set_retry(restart_retry_.due_at()); });
      changed_.wait_until(lock, time_point_of(restart_retry_.due_at()), called);
    } else {
      changed_.wait(lock, called);
    }
  }
  if (restart_) restart_retry_.succeeded();
  // A session that ends only to take up other topics or partitions is no restart.
  const bool is_restart = ending.failure.has_value() || restart_;
  if (!stop_)
    context_.board->update([is_restart](ConnectorStatus& status, StateTracker& tracker, Instant) {
      if (is_restart) ++status.restarts;
      tracker.clear_retry();
    });
  return !stop_;
}

std::shared_ptr<Worker> Runner::current() const {
  const std::lock_guard lock(mutex_);
  return worker_;
}

bool Runner::paused() const {
  const std::lock_guard lock(mutex_);
  return paused_;
}

void Runner::set_paused(bool paused) {
  const std::lock_guard lock(mutex_);
  paused_ = paused;
  if (worker_) worker_->set_paused(paused);
}

void Runner::request_flush() {
  const std::lock_guard lock(mutex_);
  if (worker_) worker_->request_flush();
}

std::weak_ptr<Worker> Runner::request_restart(Instant deadline, std::shared_ptr<OutcomeWindow> outcomes,
                                              std::shared_ptr<DeadLetterWriter> dead_letters) {
  const std::lock_guard lock(mutex_);
  restart_ = true;
  context_.outcomes = std::move(outcomes);
  context_.dead_letters = std::move(dead_letters);
  if (worker_) worker_->stop(deadline);
  changed_.notify_all();
  return worker_;
}

bool Runner::is_restarting() const {
  const std::lock_guard lock(mutex_);
  return restart_;
}

std::optional<Instant> Runner::call_silent_since() const {
  std::optional<Instant> since;
  context_.board->update([&](ConnectorStatus&, StateTracker& tracker, Instant) {
    since = tracker.call_silent_since();
    if (since) since = std::max(since, tracker.retry_at());
  });
  return since;
}

bool Runner::interrupt(const plugin::Outcome& why) {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<Worker> session = worker_;
  if (!session || stop_ || restart_ || abandoned_) return false;
  restart_ = true;
  lock.unlock();
  context_.board->report(why);
  session->stop(context_.clock->monotonic() + context_.shutdown_deadline);
  session->cancel();
  return true;
}

void Runner::wait_restarted(Instant until) {
  std::unique_lock lock(mutex_);
  changed_.wait_until(lock, time_point_of(until), [&] { return !restart_ || stop_; });
}

void Runner::request_stop(Instant deadline) {
  const std::lock_guard lock(mutex_);
  stop_ = true;
  stop_deadline_ = deadline;
  if (worker_) worker_->stop(deadline);
  changed_.notify_all();
}

bool Runner::wait_finished(Instant until) {
  std::unique_lock lock(mutex_);
  changed_.wait_until(lock, time_point_of(until), [&] { return finished_ || abandoned_; });
  return finished_;
}

void Runner::cancel() {
  if (const auto worker = current()) worker->cancel();
}

bool Runner::abandon() {
  return abandon(current());
}

bool Runner::abandon(const std::shared_ptr<Worker>& session) {
  if (!session || session != current() || !session->abandon()) return false;
  plugin::Outcome outcome;
  outcome.code = error_info(Errc::kAbandoned).name;
  outcome.text = "a call into the plugin did not return after it was cancelled, and was abandoned";
  outcome.hint = "Restart the daemon to run the connector again.";
  context_.board->report(outcome);
  context_.board->enter(StateTracker::Phase::kError);
  const std::lock_guard lock(mutex_);
  abandoned_ = true;
  changed_.notify_all();
  return true;
}

bool Runner::abandoned() const {
  const std::lock_guard lock(mutex_);
  return abandoned_;
}

void Runner::join() {
  std::unique_lock lock(mutex_);
  std::thread thread = std::move(thread_);
  const bool ended = finished_;
  lock.unlock();
  if (!thread.joinable()) return;
  if (ended) {
    thread.join();
  } else {
    leave_behind(std::move(thread));
  }
}

ActionResult Runner::act(const plugin::ActionCall& call, const ActionWait& wait) {
  const auto action = std::make_shared<PendingAction>(config().key, call);
  std::unique_lock lock(mutex_);
  const bool submitted = worker_ && worker_->submit(action);
  lock.unlock();
  if (submitted) return action->await(wait);
  const ConnectorStatus status = snapshot();
  const std::string state =
      status.state == State::kRunning ? "it has no partitions" : fmt::format("its state is {}", to_string(status.state));
  return fail(not_running(fmt::format("{} is not running, so it cannot run action '{}': {}", config().key, call.name, state)));
}

Result<std::uint64_t> Runner::redrive(std::optional<Offset> only) {
  std::shared_ptr<SinkWorker> sink;
  {
    const std::lock_guard lock(mutex_);
    sink = sink_;
  }
  if (!sink) return fail(not_running(fmt::format("{} is not running", config().key)));
  auto answer = sink->redrive(only);
  sink.reset();
  if (answer.wait_for(kRedriveAnswerMax) != std::future_status::ready) {
    return fail(Errc::kBusy, fmt::format("{} did not respond within {} s; it may still retry the dead letters", config().key,
                                         kRedriveAnswerMax.count()));
  }
  try {
    return answer.get();
  } catch (const std::future_error&) {
    return fail(Errc::kBusy, fmt::format("{} stopped before it handled the request", config().key));
  }
}

}  // namespace sluice::pipeline
