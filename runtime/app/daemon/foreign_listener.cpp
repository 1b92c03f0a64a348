// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/foreign_listener.hpp"

#include "runtime/base/logging.hpp"
#include "runtime/config/keys/foreign_api_schema.hpp"

namespace sluice::app {

http::Role anonymous_role_of(const config::DaemonConfig& config, const std::string& table) {
  return http::parse_role(config::foreign_api_setting(config, table + ".anonymous_role"));
}

Result<std::uint16_t> ForeignListener::start(const config::DaemonConfig& config, const std::string& table, std::string_view what,
                                             http::Router routes, std::function<http::Response(http::Response)> translate) {
  routes.allow_hosts(config.http.allowed_hosts);
  const std::lock_guard lock(mutex_);
  uses_tls_ = config::foreign_api_uses_tls(config, table);
  if (!uses_tls_) credentials_.certificate.reset();
  const http::Role anonymous = anonymous_role_of(config, table);
  SLUICE_TRY(server_, http::Server::start({.address = config::foreign_api_setting(config, table + ".address"),
                                           .audit = http::write_audit_line,
                                           .credentials = credentials_,
                                           .foreign_api = std::move(translate),
                                           .anonymous_role = anonymous},
                                          std::move(routes)));
  logging::Logger().info("serving {} on port {}{}{}", what, server_->port(), uses_tls_ ? " (TLS)" : "",
                         anonymous == http::Role::kAnonymous ? "" : fmt::format(" (anonymous as {})", to_string(anonymous)));
  return server_->port();
}

void ForeignListener::set_credentials(const http::Credentials& credentials) {
  const std::lock_guard lock(mutex_);
  credentials_ = credentials;
  if (!server_) return;
  if (!uses_tls_) credentials_.certificate.reset();
  server_->replace_credentials(credentials_);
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
