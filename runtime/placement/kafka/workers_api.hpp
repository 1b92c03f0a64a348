// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/api/http/router.hpp"
#include "runtime/placement/kafka/calls.hpp"
#include "runtime/placement/kafka/scheduler.hpp"

namespace sluice::workers {

// Makes the HTTP API of one worker serve all of them. Thread-safe.
class WorkersApi {
 public:
  // Wraps the routes of `router` and adds GET /api/v1/cluster. The router's handlers must not run after this object is destroyed.
  WorkersApi(store::kafka::InternalTopics& internal, Scheduler& scheduler, http::Router& router);

 private:
  using Responses = std::vector<std::pair<std::string, http::Response>>;

  void wrap(http::Route& route);
  [[nodiscard]] http::Response serve(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> call(const std::string& node, const std::string& route, const http::Request& request,
                                            std::chrono::seconds timeout);
  // Leaves out the workers that do not respond.
  [[nodiscard]] Responses ask_all(const std::vector<std::string>& nodes, const std::string& route, const http::Request& request);
  [[nodiscard]] Error unavailable(const Overview& overview, const std::string& key) const;

  [[nodiscard]] Result<http::Response> act_on_connector(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> show_connector(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> list_connectors(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> delete_topic(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> add_metrics(const std::string& route, const http::Request& request);
  [[nodiscard]] http::Response show_workers();

  const store::kafka::Connection& connection_;
  const std::string node_;
  Scheduler& scheduler_;
  std::map<std::string, http::Handler> local_;  // by method and pattern; constant after construction
  std::optional<Calls> calls_;
};

}  // namespace sluice::workers
