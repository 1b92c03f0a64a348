// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <mutex>

#include "runtime/api/http/server.hpp"
#include "runtime/config/daemon_config.hpp"

namespace sluice::app {

// The `anonymous_role` in a listener's table of sluice.toml.
[[nodiscard]] http::Role anonymous_role_of(const config::DaemonConfig& config, const std::string& table);

// A port that serves another product's HTTP API with the certificate and keys of [http]. Thread-safe.
class ForeignListener {
 public:
  // `table` has its settings, and `what` names the API in the log. `translate` is Server::Options::foreign_api. Returns the port.
  [[nodiscard]] Result<std::uint16_t> start(const config::DaemonConfig& config, const std::string& table, std::string_view what,
                                            http::Router routes, std::function<http::Response(http::Response)> translate);
  // Before or after start().
  void set_credentials(const http::Credentials& credentials);
  // 0 unless it listens.
  [[nodiscard]] std::uint16_t port();
  void stop();

 private:
  std::mutex mutex_;
  http::Credentials credentials_;
  bool uses_tls_ = false;
  std::unique_ptr<http::Server> server_;
};

}  // namespace sluice::app
