// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "runtime/app/daemon/service.hpp"

namespace sluice::app {

// Owns the services of all modules, and passes each call of Service to all of them. They stop in the reverse order of their start.
class Services {
 public:
  using PublishPort = std::function<Result<void>(const char* file, std::uint16_t port)>;

  // Only set_credentials() may run at the same time as these two.
  void create(const ServiceContext& context);
  void destroy();

  // The service of a module that the caller's module needs, or null.
  template <typename T>
  [[nodiscard]] T* find() const {
    for (const Entry& entry : entries_) {
      if (auto* const found = dynamic_cast<T*>(entry.service.get())) return found;
    }
    return nullptr;
  }

  void add_routes(http::Api& api, http::Router& router);
  [[nodiscard]] Result<void> start(http::Api& api, http::Router& router, const placement::Placer& placer, const PublishPort& publish);
  void request_stop();
  void stop();
  void release_log();
  // Also applies to the services that are created later.
  void set_credentials(const http::Credentials& credentials);
  void watch(const pipeline::DesiredState& desired);
  void amend(pipeline::ConnectorStatus& status) const;
  [[nodiscard]] std::string check();

 private:
  struct Entry {
    std::unique_ptr<Service> service;
    const char* port_file;
  };

  std::optional<ServiceContext> context_;
  std::mutex mutex_;  // guards credentials_ and changes of entries_
  http::Credentials credentials_;
  std::vector<Entry> entries_;
};

}  // namespace sluice::app
