// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <boost/json/object.hpp>
#include <map>
#include <memory>
#include <stop_token>
#include <string>

#include "core/storage/io_queue.hpp"
#include "runtime/api/http/router.hpp"
#include "runtime/placement/cluster/coordinator.hpp"

namespace sluice::cluster {

// Makes the HTTP API of one node serve the whole cluster. Requests about a connector go to its owner over the bus. Thread-safe.
class ClusterApi {
 public:
  // Wraps the routes of `router` and adds GET /api/v1/cluster. The router's handlers must not run after this object is destroyed.
  ClusterApi(node::Cluster& cluster, const Coordinator& coordinator, http::Router& router);
  ~ClusterApi();
  ClusterApi(const ClusterApi&) = delete;
  ClusterApi& operator=(const ClusterApi&) = delete;

 private:
  void wrap(http::Route& route);
  void serve_peer(ByteVector call, node::PeerCalls::Respond respond);
  [[nodiscard]] Result<http::Response> call_node(std::size_t member, const std::string& route, const http::Request& request,
                                                 std::chrono::milliseconds timeout);
  // The JSON response of each member, or an empty object.
  [[nodiscard]] std::vector<boost::json::object> ask_all(const std::string& route, const http::Request& request);

  [[nodiscard]] Result<http::Response> call_owner(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> list_connectors(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> delete_topic(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> add_metrics(const std::string& route, const http::Request& request);

  node::Cluster& cluster_;
  const Coordinator& coordinator_;
  std::map<std::string, http::Handler> local_;  // by method and pattern; constant after construction
  std::stop_source stop_;
  storage::IoThreads workers_;
};

}  // namespace sluice::cluster
