// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "runtime/app/daemon/daemon.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::app {

class MismatchWatch;
class Services;

// `run --until-drained`: sends SIGTERM to this process when the sources have finished and the sinks have committed everything, or when a
// connector cannot continue. Logs the job's summary, and shows progress if stderr is a terminal. RunOptions::observer takes
// over that output, and also works without --until-drained: the watch then stops the daemon only for a failure.
class DrainWatch {
 public:
  // The watch sets `input_has_ended` while no source has more input. All references outlive it.
  DrainWatch(const pipeline::Supervisor& supervisor, const store::Store& store, Services& services, MismatchWatch& mismatches,
             const RunOptions& options, std::atomic<bool>& input_has_ended)
      : supervisor_(supervisor),
        store_(store),
        services_(services),
        mismatches_(mismatches),
        options_(options),
        input_has_ended_(input_has_ended) {}

  // Call it before connectors start. The first call applies --fresh. Returns false if the job has failed and nothing may start.
  [[nodiscard]] bool prepare(const pipeline::DesiredState& desired);
  // Sets the connectors to wait for. The first call starts the watch. [any thread]
  void watch(const pipeline::DesiredState& desired);
  // Ends the watch for good.
  void stop();
  [[nodiscard]] bool succeeded() const { return succeeded_; }
  // Whether the watch has asked the daemon to stop.
  [[nodiscard]] bool ended() const { return ended_; }

 private:
  struct Progress {
    std::vector<pipeline::ConnectorStatus> statuses{};
    std::string counts{};
    std::string waiting_for{};  // empty unless a connector can still move records
    bool is_blocked = false;    // a connector has work left and reports an error that may prevent it
    bool has_failed = false;    // a connector has failed and will not restart
    bool has_input = false;

    [[nodiscard]] bool is_complete() const { return waiting_for.empty() && !is_blocked; }
  };

  void run();
  void run_without_end();
  // Returns false once the watch is stopped.
  [[nodiscard]] bool wait_for_next_check(std::chrono::nanoseconds job_age);
  [[nodiscard]] Progress measure();
  [[nodiscard]] bool has_more_input(const pipeline::ConnectorStatus& source) const;
  [[nodiscard]] bool has_uncommitted_records(const pipeline::ConnectorStatus& sink, const pipeline::DesiredState& desired) const;
  [[nodiscard]] std::shared_ptr<const pipeline::DesiredState> desired();
  void conclude(const Progress& progress);
  void end(bool succeeded);

  const pipeline::Supervisor& supervisor_;
  const store::Store& store_;
  Services& services_;
  MismatchWatch& mismatches_;
  const RunOptions& options_;
  std::atomic<bool>& input_has_ended_;
  std::optional<std::uint64_t> skipped_before_;  // by earlier runs; set before thread_ starts
  std::mutex mutex_;                             // guards desired_, stopped_ and the start of thread_
  std::shared_ptr<const pipeline::DesiredState> desired_;
  bool stopped_ = false;
  std::condition_variable stopping_;
  std::atomic<bool> succeeded_ = false;
  std::atomic<bool> ended_ = false;
  std::thread thread_;
};

}  // namespace sluice::app
