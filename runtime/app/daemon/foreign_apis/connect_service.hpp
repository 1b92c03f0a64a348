// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "runtime/api/http/api.hpp"
#include "runtime/api/kafka/groups/sink_groups.hpp"
#include "runtime/app/daemon/foreign_apis/foreign_listener.hpp"

namespace sluice::connect {
class Connectors;
}

namespace sluice::app {

// The daemon's listener for Kafka Connect's REST API.
class ConnectService {
 public:
  ConnectService();
  ~ConnectService();

  // Starts the listener if it is configured. `router` is the daemon's own API, with forwarding. Returns the port, or 0.
  [[nodiscard]] Result<std::uint16_t> start(const config::DaemonConfig& config, http::Api& api, const http::Router& router,
                                            U128 cluster_id);
  // Any thread, before or after start().
  void set_credentials(const http::Credentials& credentials) { listener_.set_credentials(credentials); }
  void stop() { listener_.stop(); }

 private:
  std::unique_ptr<connect::Connectors> connectors_;
  ForeignListener listener_;
};

// The groups `connect-NAME` of the sinks that were created through that API, on any node. `definitions` outlives the result.
[[nodiscard]] kafka_api::SinkGroups connect_sink_groups(const definitions::Service& definitions);

}  // namespace sluice::app
