// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/registry/registry_service.hpp"

#include "runtime/config/keys/foreign_api_schema.hpp"
#include "runtime/config/keys/registry_api_schema.hpp"
#include "runtime/modules/formats/builtin_registry.hpp"
#include "runtime/modules/registry/server/routes.hpp"

namespace sluice::app {

Result<std::uint16_t> RegistryService::start(http::Api& /*api*/, http::Router& router, const placement::Placer& /*placer*/) {
  const config::DaemonConfig& config = context_.config;
  const std::string address = config::registry_api_address(config);
  if (!address.empty()) store_ = std::make_shared<registry::Store>(context_.log->client, context_.log->leader);
  registry::add_import_route(router, store_.get());
  registry::add_record_decoding(router, store_.get());
  if (!store_) return 0;
  SLUICE_TRY(const std::uint16_t port,
             listener_.start(config, "registry_api", "the schema registry", registry::make_router(*store_), registry::translate_problem));
  if (config::foreign_api_uses_tls(config, "registry_api")) format::set_builtin_registry_certificate(config.http.tls->cert_file.string());
  registry::serve_transforms(store_);
  return port;
}

void RegistryService::stop() {
  registry::serve_transforms(nullptr);
  listener_.stop();
}

}  // namespace sluice::app
