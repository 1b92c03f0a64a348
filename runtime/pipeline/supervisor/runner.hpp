// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include "runtime/pipeline/sink/sink_worker.hpp"
#include "runtime/pipeline/worker.hpp"

namespace sluice::pipeline {

// One instance of a connector for as long as the daemon lives: its thread, one worker session after another, and the restart policy between
// them. Thread-safe. Life: start → … → request_stop → wait_finished (cancel, abandon) → join. An abandoned one keeps itself alive with its
// thread, for ever.
class Runner : public std::enable_shared_from_this<Runner> {
 public:
  // `held_back`: why it must not start before somebody asks for a restart.
  Runner(WorkerContext context, bool paused, std::optional<plugin::Outcome> held_back = std::nullopt);

  void start();

  [[nodiscard]] ConnectorStatus snapshot() const { return context_.board->snapshot(); }
  [[nodiscard]] const config::ConnectorConfig& config() const { return *context_.config; }

  [[nodiscard]] Epoch placement() const { return context_.placement; }
  [[nodiscard]] bool paused() const;
  void set_paused(bool paused);
  void request_flush();
  // Ends the session by `deadline` and begins another, which is judged by `outcomes` and buries with `dead_letters`. Answers the session
  // that is to end, an expired pointer if there is none.
  [[nodiscard]] std::weak_ptr<Worker> request_restart(Instant deadline, std::shared_ptr<OutcomeWindow> outcomes,
                                                      std::shared_ptr<DeadLetterWriter> dead_letters);
  [[nodiscard]] bool is_restarting() const;
  // See StateTracker. A wait that the plugin has announced, such as for a Retry-After, is no silence.
  [[nodiscard]] std::optional<Instant> call_silent_since() const;
  // Cancels the session's plugin call, and begins another session. Returns false if the session is already ending.
  [[nodiscard]] bool interrupt(const plugin::Outcome& why);
  // Shows `outcome` as the last error.
  void report(const plugin::Outcome& outcome) const { context_.board->report(outcome); }
  // Returns when the session of a requested restart has begun.
  void wait_restarted(Instant until);
  void request_stop(Instant deadline);
  [[nodiscard]] bool wait_finished(Instant until);
  void cancel();
  // Gives up a plugin call that does not return. False if none is running: then the thread ends by itself.
  [[nodiscard]] bool abandon();
  // The same for one session: false also if it is not the current one any more.
  [[nodiscard]] bool abandon(const std::shared_ptr<Worker>& session);
  [[nodiscard]] bool abandoned() const;
  // After wait_finished() answered true; for one that was abandoned the thread is left behind.
  void join();

  // Errors: pipeline.busy if no session of a sink runs.
  [[nodiscard]] Result<std::uint64_t> redrive(std::optional<Offset> only);

  // Runs an instance action. Errors: pipeline.busy if the instance is not open; those of PendingAction::await.
  [[nodiscard]] ActionResult act(const plugin::ActionCall& call, const ActionWait& wait);

 private:
  void run();
  void run_sessions();
  // False: it is over.
  [[nodiscard]] bool between_sessions(const Ending& ending, Instant session_began);
  [[nodiscard]] std::shared_ptr<Worker> current() const;

  WorkerContext context_;
  const std::optional<plugin::Outcome> held_back_;
  RetrySchedule restart_retry_;
  std::thread thread_;
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::shared_ptr<Worker> worker_;
  std::shared_ptr<SinkWorker> sink_;  // the same, if it is a sink
  bool paused_ = false;
  bool stop_ = false;
  bool restart_ = false;
  bool finished_ = false;
  bool abandoned_ = false;
  Instant stop_deadline_{0};
};

// Keeps a thread that may never end, and so cannot be joined, reachable for the rest of the process.
void leave_behind(std::thread thread);

}  // namespace sluice::pipeline
