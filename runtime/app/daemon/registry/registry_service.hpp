// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "runtime/app/daemon/foreign_apis/foreign_listener.hpp"
#include "runtime/config/daemon_config.hpp"
#include "runtime/registry/store.hpp"

namespace sluice::app {

// The daemon's schema registry and its listener.
class RegistryService {
 public:
  // Adds the registry's routes to the daemon's own API, and starts the listener if it is configured. Returns its port, or 0.
  [[nodiscard]] Result<std::uint16_t> start(const config::DaemonConfig& config, client::Client& client, client::LeaderClient& leader,
                                            http::Router& router);
  // Any thread, before or after start().
  void set_credentials(const http::Credentials& credentials) { listener_.set_credentials(credentials); }
  // Ends the listener and the use by transforms. The routes of the daemon's own API work until this object is destroyed.
  void stop();

 private:
  std::shared_ptr<registry::Store> store_;
  ForeignListener listener_;
};

}  // namespace sluice::app
