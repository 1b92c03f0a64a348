// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <mutex>

#include "runtime/api/http/server.hpp"
#include "runtime/config/daemon_config.hpp"

namespace sluice::app {

// A port that serves another product's HTTP API under the access rules of [http]. Thread-safe.
class ForeignListener {
 public:
  // `what` names the API in the log. `translate` is Server::Options::foreign_api. Returns the port.
  [[nodiscard]] Result<std::uint16_t> start(const config::DaemonConfig& config, const std::string& address, std::string_view what,
                                            http::Router routes, std::function<http::Response(http::Response)> translate);
  // Before or after start().
  void set_credentials(const http::Credentials& credentials);
  // 0 unless it listens.
  [[nodiscard]] std::uint16_t port();
  void stop();

 private:
  std::mutex mutex_;
  http::Credentials credentials_;
  std::unique_ptr<http::Server> server_;
};

}  // namespace sluice::app
