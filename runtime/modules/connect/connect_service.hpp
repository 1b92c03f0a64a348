// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "runtime/app/daemon/foreign_listener.hpp"
#include "runtime/app/daemon/service.hpp"

namespace sluice::connect {
class Connectors;
}

namespace sluice::app {

// The daemon's listener for Kafka Connect's REST API.
class ConnectService final : public Service {
 public:
  explicit ConnectService(const ServiceContext& context);
  ~ConnectService() override;

  // Shows Connect's sinks as consumer groups on the Kafka listener.
  void add_routes(http::Api& api, http::Router& router) override;
  // Starts the listener if it is configured.
  [[nodiscard]] Result<std::uint16_t> start(http::Api& api, http::Router& router, const placement::Placer& placer) override;
  void set_credentials(const http::Credentials& credentials) override { listener_.set_credentials(credentials); }
  void stop() override { listener_.stop(); }

 private:
  const ServiceContext& context_;
  std::unique_ptr<connect::Connectors> connectors_;
  ForeignListener listener_;
};

}  // namespace sluice::app
