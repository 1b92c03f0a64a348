// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "runtime/api/http/access/credentials.hpp"
#include "runtime/api/http/api.hpp"
#include "runtime/app/daemon/backend.hpp"

namespace sluice::app {

class Services;

// The parts of the daemon that exist when a service is created.
struct ServiceContext {
  const config::DaemonConfig& config;
  const store::Store& store;
  std::optional<EmbeddedLog> log;  // empty on the Kafka back end
  U128 cluster_id;
  const pipeline::Supervisor& supervisor;  // destroyed before the services
  const Services& services;
  bool is_one_off;
};

// A module's part of the running daemon.
class Service {
 public:
  virtual ~Service() = default;

  // The main thread calls the next five in this order, each on all services. After a failed start it still calls the last three.
  // Adds the routes that a cluster may forward to another node.
  virtual void add_routes(http::Api& /*api*/, http::Router& /*router*/) {}
  // The routes of `router` now reach all nodes. No connector runs yet. Returns the port for Module::port_file, or 0.
  [[nodiscard]] virtual Result<std::uint16_t> start(http::Api& api, http::Router& router, const placement::Placer& placer) = 0;
  // The connectors are about to drain. Must not block.
  virtual void request_stop() {}
  // The connectors have stopped. The daemon's own API still serves the routes.
  virtual void stop() = 0;
  // The daemon's API has stopped, and the log closes next. Must not block.
  virtual void release_log() {}

  // Any thread may call the rest.
  // Called before start(), and whenever the keys or the certificate change.
  virtual void set_credentials(const http::Credentials& /*credentials*/) {}
  // Sets this node's connector definitions.
  virtual void watch(const pipeline::DesiredState& /*desired*/) {}
  // Adds what the service knows of a connector. Must not block.
  virtual void amend(pipeline::ConnectorStatus& /*status*/) const {}
  // Returns what a one-off job must still wait for, or an empty text. One thread at a time; may block.
  [[nodiscard]] virtual std::string check() { return {}; }
};

}  // namespace sluice::app
