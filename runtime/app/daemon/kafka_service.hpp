// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <mutex>

#include "runtime/api/http/access/credentials.hpp"
#include "runtime/api/http/router.hpp"
#include "runtime/api/kafka/groups/sink_groups.hpp"
#include "runtime/config/daemon_config.hpp"

namespace sluice::client {
class Client;
class LeaderClient;
}  // namespace sluice::client
namespace sluice::kafka_api {
class GroupCoordinator;
class Listener;
}  // namespace sluice::kafka_api

namespace sluice::app {

// Runs the Kafka listeners as part of the daemon. Thread-safe.
class KafkaService {
 public:
  KafkaService();
  ~KafkaService();

  // Adds the listeners to this node's entry in /api/v1/nodes, and their metrics to /metrics. `config` outlives the service.
  void amend_routes(const config::DaemonConfig& config, http::Router& router);
  // Call it before start().
  void set_sink_groups(kafka_api::SinkGroups groups) { sink_groups_ = std::move(groups); }
  // Does nothing unless the configuration has a listener. Returns the port of `kafka_api.address`, or 0.
  [[nodiscard]] Result<std::uint16_t> start(const config::DaemonConfig& config, client::Client& client, client::LeaderClient& log,
                                            kafka_api::GroupCoordinator& groups, const http::Router& router,
                                            std::function<bool()> needs_upgrade);
  // Call it before the log closes.
  void stop();
  // Call it before start() too.
  void set_credentials(const http::Credentials& credentials);

 private:
  void add_listeners(const config::DaemonConfig& config, http::Response& nodes) const;

  std::mutex mutex_;
  http::Credentials credentials_;
  kafka_api::SinkGroups sink_groups_;
  std::unique_ptr<kafka_api::Listener> listener_;
};

// A warning for each TLS listener that advertises a host which the certificate lacks.
[[nodiscard]] std::vector<std::string> kafka_certificate_warnings(const config::DaemonConfig& config, const http::Certificate& certificate);

}  // namespace sluice::app
