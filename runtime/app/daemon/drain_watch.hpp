// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>

#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::app {

// `run --until-drained`: sends SIGTERM to this process when the sources are idle and the sinks have committed everything, or when a
// connector cannot continue. Shows progress if stderr is a terminal.
class DrainWatch {
 public:
  DrainWatch(const pipeline::Supervisor& supervisor, const store::Store& store, std::chrono::duration<double> idle)
      : supervisor_(supervisor), store_(store), idle_(idle) {}

  // Sets the connectors to wait for. The first call starts the watch. [any thread]
  void watch(const pipeline::DesiredState& desired);
  // Ends the watch for good.
  void stop();
  [[nodiscard]] bool drained() const { return drained_; }
  // Whether the watch has asked the daemon to stop.
  [[nodiscard]] bool ended() const { return ended_; }

 private:
  struct Progress {
    std::uint64_t read = 0;
    std::uint64_t delivered = 0;
    std::uint64_t dead_letters = 0;
    std::string waiting_for{};
    std::string failure{};
  };

  void run();
  // Returns false once the watch is stopped.
  [[nodiscard]] bool wait_for_next_check();
  [[nodiscard]] Progress measure();

  const pipeline::Supervisor& supervisor_;
  const store::Store& store_;
  std::chrono::duration<double> idle_;
  std::mutex mutex_;  // guards desired_, stopped_ and the start of thread_
  pipeline::DesiredState desired_;
  bool stopped_ = false;
  std::condition_variable stopping_;
  std::atomic<bool> drained_ = false;
  std::atomic<bool> ended_ = false;
  std::thread thread_;
};

}  // namespace sluice::app
