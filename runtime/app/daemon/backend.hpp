// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/node/recovery_progress.hpp"
#include "runtime/app/daemon/daemon.hpp"
#include "runtime/app/daemon/kafka_service.hpp"
#include "runtime/app/daemon/watchdog.hpp"
#include "runtime/config/daemon_config.hpp"
#include "runtime/placement/placer.hpp"

namespace sluice::app {

// The storage that the daemon runs on: the embedded log or Kafka.
class Backend {
 public:
  struct Hooks {
    std::shared_ptr<node::RecoveryProgress> progress;
    std::function<Result<void>()> on_locked;       // the data directory is locked, and the slow part of open() follows
    std::function<void(const Error&)> on_waiting;  // open() is going to retry after this error
    std::function<void(Error)> on_fatal;           // acknowledged data cannot be kept durable
    std::function<void()> on_replaced;             // another process has taken this node's name
  };
  struct Opened {
    std::shared_ptr<const store::Store> store{};  // must not outlive the back end
    U128 cluster_id{};
  };

  virtual ~Backend() = default;

  [[nodiscard]] virtual Result<Opened> open() = 0;
  // The next four require a successful open(). The placer must not outlive the back end.
  [[nodiscard]] virtual std::unique_ptr<placement::Placer> make_placer(pipeline::Supervisor& supervisor) = 0;
  virtual void add_routes(http::Router& /*router*/) {}
  // Returns the listener's port, or 0 if there is none.
  [[nodiscard]] virtual Result<std::uint16_t> start_kafka_api(KafkaService& /*service*/, http::Router& /*router*/) { return 0; }
  // Null unless the back end is the embedded log.
  [[nodiscard]] virtual std::pair<client::Client*, client::LeaderClient*> log_clients() { return {}; }
  // Calls `answer` unless the back end's threads hang.
  virtual void beat(Heartbeat::Answer answer) { answer(); }
  [[nodiscard]] virtual Result<void> close(std::chrono::nanoseconds /*timeout*/) { return {}; }
  [[nodiscard]] virtual std::optional<Error> fatal() const { return std::nullopt; }
};

// Refuses a back end that does not suit the data directory or the options. `config` must outlive the result.
[[nodiscard]] Result<std::unique_ptr<Backend>> choose_backend(const config::DaemonConfig& config, const RunOptions& options,
                                                              Backend::Hooks hooks);

}  // namespace sluice::app
