// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "core/storage/file_cache.hpp"
#include "runtime/api/http/access/credentials.hpp"
#include "runtime/api/http/router.hpp"
#include "runtime/modules/kafka_api/broker/broker.hpp"
#include "runtime/modules/kafka_api/groups/sink_groups.hpp"

namespace sluice::kafka_api {

class GroupCoordinator;

// Serves the Kafka protocol on one or more TCP ports, which share their threads, limits and metrics.
// Thread-safe. Destroy it before the log closes.
class Listener {
 public:
  struct Options {
    std::vector<Port> ports{};
    std::size_t connections_max = 0;
    storage::FileCache* files = nullptr;  // required; gives its descriptors to the connections, and outlives the listener
    std::size_t threads = 1;
    BrokerOptions broker{};
    http::Credentials credentials{};  // a port with TLS requires the certificate
    http::Router router{};            // the HTTP API, for TopicAdmin
    // Asked while the feature level is too low. False if the node may only be waiting for its catalog.
    std::function<bool()> needs_upgrade{};
    SinkGroups sink_groups{};
  };

  // Binds the ports and serves at once. The clients and the coordinator outlive the listener.
  [[nodiscard]] static Result<std::unique_ptr<Listener>> start(Options options, client::Client& client, client::LeaderClient& log,
                                                               GroupCoordinator& groups);
  // Closes all connections. Their clients retry the requests that were in progress.
  ~Listener();

  // `index` is a position in Options::ports.
  [[nodiscard]] std::uint16_t port_number(std::size_t index) const;
  // Closes the connections whose key is no longer valid. An absent part keeps its current value.
  void replace_credentials(const http::Credentials& credentials);
  // In Prometheus' text format.
  [[nodiscard]] std::string metrics() const;

 private:
  class Impl;
  explicit Listener(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace sluice::kafka_api
