// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>

#include "core/base/result.hpp"
#include "runtime/plugin/instance.hpp"

namespace sluice::pipeline {

// The outer error is the host's reason for having no result. The inner one is the connector's failure.
using ActionResult = Result<plugin::CallResult<std::string>>;

// How long the caller of an action waits.
struct ActionWait {
  std::chrono::milliseconds timeout{};
  std::stop_token stop{};
};

// One action, shared by its caller and the thread that runs it. Thread-safe.
class PendingAction {
 public:
  PendingAction(std::string connector, plugin::ActionCall call) : connector_(std::move(connector)), call_(std::move(call)) {}

  [[nodiscard]] const plugin::ActionCall& call() const { return call_; }
  // Returns false if the caller has given up. The action must not run then.
  [[nodiscard]] bool begin();
  // Only the first result counts.
  void finish(ActionResult result);
  // Errors: base.timeout and base.shutting_down, whose messages say whether the action has begun.
  [[nodiscard]] ActionResult await(const ActionWait& wait);

 private:
  enum class Stage : std::uint8_t { kQueued, kRunning, kWithdrawn };

  const std::string connector_;
  const plugin::ActionCall call_;
  std::mutex mutex_;
  std::condition_variable_any finished_;
  Stage stage_ = Stage::kQueued;
  std::optional<ActionResult> result_;
};

// The instance actions that wait for a worker. It accepts them only while the worker's instance is open. Thread-safe.
class ActionQueue {
 public:
  void open();
  // Fails the waiting actions with `why`.
  void close(const Error& why);
  // Returns false if the queue is closed.
  [[nodiscard]] bool push(const std::shared_ptr<PendingAction>& action);
  [[nodiscard]] bool empty() const { return empty_.load(std::memory_order_acquire); }
  // Begins the oldest action whose caller still waits. Returns null if there is none.
  [[nodiscard]] std::shared_ptr<PendingAction> begin_next();

 private:
  std::mutex mutex_;
  bool open_ = false;
  std::deque<std::weak_ptr<PendingAction>> actions_;  // an action expires when its caller gives up
  std::atomic<bool> empty_{true};
};

}  // namespace sluice::pipeline
