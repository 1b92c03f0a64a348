// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/node/recovery_progress.hpp"
#include "runtime/api/http/router.hpp"
#include "runtime/app/daemon/daemon.hpp"
#include "runtime/app/daemon/watchdog.hpp"
#include "runtime/config/daemon_config.hpp"
#include "runtime/placement/placer.hpp"

namespace sluice::node {
class Node;
}
namespace sluice::client {
class Client;
class LeaderClient;
}  // namespace sluice::client

namespace sluice::app {

struct BackendHooks {
  std::shared_ptr<node::RecoveryProgress> progress;
  std::function<Result<void>()> on_locked;       // the data directory is locked, and the slow part of open() follows
  std::function<void(const Error&)> on_waiting;  // open() is going to retry after this error
  std::function<void(Error)> on_fatal;           // acknowledged data cannot be kept durable
  std::function<void()> on_replaced;             // another process has taken this node's name
};

struct EmbeddedLog {
  node::Node& node;
  client::Client& client;
  client::LeaderClient& leader;
};

// The storage that the daemon runs on: the embedded log or Kafka.
class Backend {
 public:
  struct Opened {
    std::shared_ptr<const store::Store> store{};  // must not outlive the back end
    U128 cluster_id{};
    std::optional<EmbeddedLog> log{};  // empty on another back end
  };

  virtual ~Backend() = default;

  [[nodiscard]] virtual Result<Opened> open() = 0;
  // The next three require a successful open(). The placer must not outlive the back end.
  [[nodiscard]] virtual std::unique_ptr<placement::Placer> make_placer(pipeline::Supervisor& supervisor) = 0;
  virtual void add_routes(http::Router& /*router*/) {}
  // Calls `answer` unless the back end's threads hang.
  virtual void beat(Heartbeat::Answer answer) { answer(); }
  [[nodiscard]] virtual Result<void> close(std::chrono::nanoseconds /*timeout*/) { return {}; }
  [[nodiscard]] virtual std::optional<Error> fatal() const { return std::nullopt; }
};

// Refuses a back end that does not suit the data directory or the options. `config` must outlive the result.
[[nodiscard]] Result<std::unique_ptr<Backend>> choose_backend(const config::DaemonConfig& config, const RunOptions& options,
                                                              BackendHooks hooks);

}  // namespace sluice::app
