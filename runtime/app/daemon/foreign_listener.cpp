// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/foreign_listener.hpp"

#include "runtime/base/logging.hpp"

namespace sluice::app {

Result<std::uint16_t> ForeignListener::start(const config::DaemonConfig& config, const std::string& address, std::string_view what,
                                             http::Router routes, std::function<http::Response(http::Response)> translate) {
  routes.allow_hosts(config.http.allowed_hosts);
  const std::lock_guard lock(mutex_);
  SLUICE_TRY(server_,
             http::Server::start(
                 {.address = address, .audit = http::write_audit_line, .credentials = credentials_, .foreign_api = std::move(translate)},
                 std::move(routes)));
  logging::Logger().info("serving {} on port {}{}", what, server_->port(), credentials_.certificate ? " (TLS)" : "");
  return server_->port();
}

void ForeignListener::set_credentials(const http::Credentials& credentials) {
  const std::lock_guard lock(mutex_);
  credentials_ = credentials;
  if (server_) server_->replace_credentials(credentials);
}

std::uint16_t ForeignListener::port() {
  const std::lock_guard lock(mutex_);
  return server_ ? server_->port() : 0;
}

void ForeignListener::stop() {
  std::unique_lock lock(mutex_);
  const std::unique_ptr<http::Server> stopping = std::move(server_);
  lock.unlock();
}

}  // namespace sluice::app
