// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <mutex>

#include "runtime/api/http/access/credentials.hpp"
#include "runtime/api/http/router.hpp"
#include "runtime/app/daemon/service.hpp"
#include "runtime/modules/kafka_api/groups/sink_groups.hpp"

namespace sluice::kafka_api {
class GroupCoordinator;
class Listener;
}  // namespace sluice::kafka_api

namespace sluice::app {

// Runs the group coordinator and the Kafka listeners as part of the daemon.
class KafkaService final : public Service {
 public:
  explicit KafkaService(const ServiceContext& context);
  ~KafkaService() override;

  // Call it before start().
  void set_sink_groups(kafka_api::SinkGroups groups) { sink_groups_ = std::move(groups); }

  // Adds the routes of groups and imports, the listeners to this node's entry in /api/v1/nodes, and their metrics to /metrics.
  void add_routes(http::Api& api, http::Router& router) override;
  // Does nothing unless the configuration has a listener. Returns the port of `kafka_api.address`, or 0.
  [[nodiscard]] Result<std::uint16_t> start(http::Api& api, http::Router& router, const placement::Placer& placer) override;
  void stop() override;
  void release_log() override;
  void set_credentials(const http::Credentials& credentials) override;

 private:
  void add_listeners(http::Response& nodes) const;

  const ServiceContext& context_;
  std::unique_ptr<kafka_api::GroupCoordinator> groups_;  // null on the Kafka back end
  std::mutex mutex_;
  http::Credentials credentials_;
  kafka_api::SinkGroups sink_groups_;
  std::unique_ptr<kafka_api::Listener> listener_;
};

// A warning for each TLS listener that advertises a host which the certificate lacks.
[[nodiscard]] std::vector<std::string> kafka_certificate_warnings(const config::DaemonConfig& config, const http::Certificate& certificate);

}  // namespace sluice::app
