// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <mutex>

#include "runtime/api/http/access/credentials.hpp"
#include "runtime/api/http/router.hpp"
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

// Runs the Kafka listener as part of the daemon. Thread-safe.
class KafkaService {
 public:
  KafkaService();
  ~KafkaService();

  // Does nothing unless the configuration has a listener. Adds its metrics to the router's. Returns the port, or 0.
  [[nodiscard]] Result<std::uint16_t> start(const config::DaemonConfig& config, client::Client& client, client::LeaderClient& log,
                                            kafka_api::GroupCoordinator& groups, http::Router& router);
  // Call it before the log closes.
  void stop();
  // Call it before start() too.
  void set_credentials(const http::Credentials& credentials);

 private:
  std::mutex mutex_;
  http::Credentials credentials_;
  std::unique_ptr<kafka_api::Listener> listener_;
};

}  // namespace sluice::app
