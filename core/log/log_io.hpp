// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/log/entry_log.hpp"
#include "core/log/write/persist.hpp"

namespace sluice::log {

// Runs the background jobs and timers of one log, and makes it safe for their callbacks to capture `this`.
// A job keeps all components of the log alive until its completion has returned. A timer is dropped if they are gone.
class LogIo {
 public:
  LogIo(storage::Storage& storage, storage::IoQueue& queue, LogOptions options)
      : storage_(storage), queue_(queue), options_(std::move(options)) {}

  // `owner` holds this object and the components. Called once, before any job or timer.
  void attach(std::weak_ptr<void> owner) { owner_ = std::move(owner); }
  // Keeps the components alive across a user callback, which may destroy the EntryLog.
  [[nodiscard]] std::shared_ptr<void> pin() const { return owner_.lock(); }

  [[nodiscard]] storage::Storage& storage() const { return storage_; }
  [[nodiscard]] const LogOptions& options() const { return options_; }
  void set_segment_bytes(std::uint64_t bytes) { options_.segment_bytes = bytes; }
  [[nodiscard]] const std::string& directory() const { return options_.directory; }

  // Runs `job` on an I/O thread, and later passes its return value to `done` on the shard. The job must not touch any component.
  template <typename Job, typename Done>
  void run(Job job, Done done) {
    auto result = std::make_shared<std::optional<decltype(job())>>();
    queue_.submit(
        [job = std::move(job), result]() mutable -> Result<void> {
          result->emplace(job());
          return {};
        },
        [alive = pin(), result, done = std::move(done)](const Result<void>&) mutable { done(std::move(**result)); });
  }
  // Runs the jobs concurrently; see log::persist().
  template <typename Done>
  void run_all(std::vector<PersistJob> jobs, Done done) {
    persist(queue_, std::move(jobs), [alive = pin(), done = std::move(done)](Persisted outcome) mutable { done(std::move(outcome)); });
  }

  [[nodiscard]] bool has_timer() const { return static_cast<bool>(options_.after); }
  void after(std::chrono::nanoseconds delay, std::function<void()> task) { options_.after(delay, if_alive(std::move(task))); }
  // Requires LogOptions::defer.
  void defer(std::function<void()> task) { options_.defer(if_alive(std::move(task))); }

 private:
  [[nodiscard]] std::move_only_function<void()> if_alive(std::function<void()> task) const {
    return [owner = owner_, task = std::move(task)] {
      if (const auto alive = owner.lock()) task();
    };
  }

  storage::Storage& storage_;
  storage::IoQueue& queue_;
  LogOptions options_;
  std::weak_ptr<void> owner_;
};

}  // namespace sluice::log
