// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <mutex>

#include "runtime/api/http/server.hpp"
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
  void set_credentials(const http::Credentials& credentials);
  // Ends the listener and the use by transforms. The routes of the daemon's own API work until this object is destroyed.
  void stop();

 private:
  std::shared_ptr<registry::Store> store_;
  std::mutex mutex_;
  http::Credentials credentials_;
  std::unique_ptr<http::Server> server_;
};

}  // namespace sluice::app
