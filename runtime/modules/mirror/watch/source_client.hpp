// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "runtime/api/http/router.hpp"
#include "runtime/changes/table_check.hpp"
#include "runtime/config/connector_config.hpp"
#include "runtime/plugin/conditions.hpp"

namespace sluice::app {

// Reaches a source through the handlers of the HTTP API, which forward a request to the node that runs it. The calls block.
class SourceClient {
 public:
  struct Status {
    std::string since{};
    std::map<std::string, std::string> tables{};  // their states
  };

  SourceClient(http::Router& router, std::stop_token stop);

  // The keys of the sources of all nodes that write to one of these streams.
  [[nodiscard]] std::optional<std::vector<std::string>> sources_of(const std::vector<config::StreamConfig>& streams) const;
  // Has only the key, the first stream, the plugin's settings and the transforms. References to secrets are not resolved.
  [[nodiscard]] std::optional<config::ConnectorConfig> definition(const std::string& key) const;
  // Returns nothing unless the source is running and shows tables.
  [[nodiscard]] std::optional<Status> status(const std::string& key) const;
  // The source's conditions with this code, as warnings. Returns nothing if the source cannot be asked.
  [[nodiscard]] std::optional<std::vector<plugin::Condition>> conditions(const std::string& key, std::string_view code) const;
  // A source that lacks the action has nothing to wait for, and no topics.
  [[nodiscard]] std::optional<changes::TableProbe::Position> position(const std::string& key) const;
  [[nodiscard]] std::optional<std::map<std::string, std::string>> topics(const config::ConnectorConfig& source) const;
  // Returns the reason for a failure.
  [[nodiscard]] std::optional<std::string> request_snapshot(const std::string& key, const std::string& table) const;

 private:
  [[nodiscard]] http::Response call(const std::string& route, std::map<std::string, std::string> parameters, std::string body = {}) const;
  [[nodiscard]] http::Response act(const std::string& key, const char* action, std::string arguments = {}) const;

  std::map<std::string, http::Handler> handlers_;  // by method and pattern
  std::stop_token stop_;
};

}  // namespace sluice::app
