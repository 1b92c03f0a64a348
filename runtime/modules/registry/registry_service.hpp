// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "runtime/app/daemon/foreign_listener.hpp"
#include "runtime/app/daemon/service.hpp"
#include "runtime/modules/registry/server/store.hpp"

namespace sluice::app {

// The daemon's schema registry and its listener.
class RegistryService final : public Service {
 public:
  // Requires the embedded log.
  explicit RegistryService(const ServiceContext& context) : context_(context) {}

  // Adds the registry's routes to the daemon's own API, and starts the listener if it is configured.
  [[nodiscard]] Result<std::uint16_t> start(http::Api& api, http::Router& router, const placement::Placer& placer) override;
  void set_credentials(const http::Credentials& credentials) override { listener_.set_credentials(credentials); }
  // Ends the listener and the use by transforms. The routes of the daemon's own API work until this object is destroyed.
  void stop() override;

 private:
  const ServiceContext& context_;
  std::shared_ptr<registry::Store> store_;
  ForeignListener listener_;
};

}  // namespace sluice::app
