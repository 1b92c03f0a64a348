// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <utility>

#include "runtime/pipeline/worker.hpp"

namespace sluice::pipeline {

// The services that a sink worker offers to its parts, and the failure that ends its session. Worker thread only.
class SinkSession {
 public:
  explicit SinkSession(Worker& worker) : worker_(worker) {}

  [[nodiscard]] const WorkerContext& context() const { return worker_.context_; }
  [[nodiscard]] const config::ConnectorConfig& config() const { return worker_.config(); }
  [[nodiscard]] const store::Store& store() const { return *context().store; }
  [[nodiscard]] StatusBoard& board() const { return *context().board; }
  [[nodiscard]] const logging::Logger& log() const { return worker_.log_; }
  [[nodiscard]] Random& random() const { return worker_.random_; }
  [[nodiscard]] RecordTransformer* transformer() const { return worker_.transformer_.get(); }
  [[nodiscard]] ReconnectPolicy& reconnect() const { return worker_.reconnect(); }
  [[nodiscard]] Instant now() const { return worker_.now(); }
  [[nodiscard]] bool stopping() const { return worker_.stopping(); }
  [[nodiscard]] Result<client::TopicInfo> ensure_topic(const client::TopicName& name) const { return worker_.ensure_topic(name, {}); }

  // Calls into the plugin, so that a call that hangs shows as a stall and can be abandoned.
  template <typename Function>
  auto call(Function&& function) {
    return worker_.call(std::forward<Function>(function));
  }
  [[nodiscard]] plugin::CallOptions call_options(std::uint32_t attempt = 1) const { return worker_.call_options(attempt); }

  // Wraps `handle` in a completion that runs it on the worker thread, or drops it if the session has ended.
  template <typename T, typename Handle>
  [[nodiscard]] client::Completion<T> on_worker(Handle handle) const {
    return [inbox = worker_.inbox_, handle](Result<T> result) {
      inbox->post([handle, result = std::move(result)]() mutable { handle(std::move(result)); });
    };
  }

  // Ends the session. Only the first failure is kept.
  void fail(plugin::Outcome outcome, bool restartable);
  // Whether the sink restarts by itself after too many dead letters.
  [[nodiscard]] bool restarts_after_ratio() const {
    return config().failure.restarts_after_ratio && config().restart.enabled && !context().is_one_off;
  }
  // Ends the session if its instance is due to be replaced.
  void reopen_if_due(Instant now);
  [[nodiscard]] const std::optional<Ending>& ending() const { return ending_; }
  // Schedules `retry` after a transient error of the store, and ends the session after any other.
  void store_failed(RetrySchedule& retry, const Error& error);

 private:
  Worker& worker_;
  std::optional<Ending> ending_;
};

}  // namespace sluice::pipeline
