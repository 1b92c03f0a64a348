// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/registry/registry_service.hpp"

#include "runtime/base/logging.hpp"
#include "runtime/config/keys/registry_api_schema.hpp"
#include "runtime/registry/routes.hpp"

namespace sluice::app {

Result<std::uint16_t> RegistryService::start(const config::DaemonConfig& config, client::Client& client, client::LeaderClient& leader,
                                             http::Router& router) {
  const std::string address = config::registry_api_address(config);
  if (!address.empty()) store_ = std::make_shared<registry::Store>(client, leader);
  registry::add_import_route(router, store_.get());
  registry::add_record_decoding(router, store_.get());
  if (!store_) return 0;
  http::Router routes = registry::make_router(*store_);
  routes.allow_hosts(config.http.allowed_hosts);
  const std::lock_guard lock(mutex_);
  SLUICE_TRY(
      server_,
      http::Server::start(
          {.address = address, .audit = http::write_audit_line, .credentials = credentials_, .foreign_api = registry::translate_problem},
          std::move(routes)));
  registry::serve_transforms(store_);
  logging::Logger().info("serving the schema registry on port {}{}", server_->port(), credentials_.certificate ? " (TLS)" : "");
  return server_->port();
}

void RegistryService::set_credentials(const http::Credentials& credentials) {
  const std::lock_guard lock(mutex_);
  credentials_ = credentials;
  if (server_) server_->replace_credentials(credentials);
}

void RegistryService::stop() {
  registry::serve_transforms(nullptr);
  std::unique_lock lock(mutex_);
  const std::unique_ptr<http::Server> stopping = std::move(server_);
  lock.unlock();
}

}  // namespace sluice::app
