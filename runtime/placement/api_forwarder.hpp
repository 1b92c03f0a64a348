// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>

#include "runtime/api/http/router.hpp"
#include "runtime/placement/messages.hpp"

namespace boost::json {
class object;  // NOLINT(readability-identifier-naming): Boost's name
}

namespace sluice::store {
struct Store;
}

namespace sluice::placement {

// Makes the HTTP API of one node serve all nodes. A request about a connector goes to the nodes that run it. A subclass supplies the
// transport, and stops calling serve_peer() in its destructor. Thread-safe.
class ApiForwarder {
 public:
  // With kShared, a sink that is not pinned runs on every node that has its file, and the statuses of its instances are merged.
  enum class Sinks : std::uint8_t { kOnOwner, kShared };
  // A parameter of a request for a definition, which the node that runs the connector then answers.
  static constexpr const char* kAsksOwner = "asks_owner";

  // Wraps the routes of `router`. Its handlers must not run after this object is destroyed. Without a `store`, the lag
  // of a sink that runs nowhere is unknown.
  ApiForwarder(std::string self, Sinks sinks, http::Router& router, const store::Store* store = nullptr);
  virtual ~ApiForwarder() = default;
  ApiForwarder(const ApiForwarder&) = delete;
  ApiForwarder& operator=(const ApiForwarder&) = delete;

 protected:
  // A parameter of a forwarded request whose sender calls every instance itself.
  static constexpr const char* kAsksEachNode = "asks_each_node";

  // Describes a connector that no reachable node runs.
  struct Unavailable {
    Error error;                        // for requests about the connector
    std::string reason;                 // for the connector list
    std::vector<std::string> topics{};  // for the connector list
  };
  using Responses = std::vector<std::pair<std::string, http::Response>>;  // with the node's name

  [[nodiscard]] virtual Overview overview() const = 0;
  [[nodiscard]] virtual Unavailable unavailable(const Overview& overview, const std::string& key) const = 0;
  // After an error, the peer may still have executed the request.
  [[nodiscard]] virtual Result<http::Response> call_peer(const std::string& node, const ForwardedRequest& forwarded,
                                                         std::chrono::seconds timeout) = 0;
  // The text to append to /metrics. `store_up` is false if the other metrics could not be read.
  [[nodiscard]] virtual std::string backend_metrics(bool store_up) const = 0;
  // Fails if the peers must not be sent requests that release 0.1 lacks. `feature` starts the message.
  [[nodiscard]] virtual Result<void> check_peers_support(std::string_view feature) const = 0;
  // Whether this node has a quorum, or reaches Kafka.
  [[nodiscard]] virtual bool is_connected() const = 0;
  // See SharedPlacer::move().
  [[nodiscard]] virtual Result<void> move_from_here(const std::string& key, const std::string& node) = 0;
  // Executes a request on this node.
  [[nodiscard]] virtual http::Response serve(const std::string& route, const http::Request& request);

  [[nodiscard]] const std::string& self() const { return self_; }
  // Adds a route for ask_all() that the HTTP API does not have. Call it before the transport starts.
  void add_peer_route(const std::string& route, http::Handler handler) { local_[route] = std::move(handler); }
  // Executes an encoded ForwardedRequest, and returns the encoded response.
  [[nodiscard]] ByteVector serve_peer(Bytes call, std::stop_token stop);
  // Asks the nodes concurrently, and leaves out those that do not respond.
  [[nodiscard]] Responses ask_all(const std::vector<std::string>& nodes, const std::string& route, const http::Request& request);

 private:
  void wrap(http::Route& route);
  [[nodiscard]] Result<http::Response> call(const std::string& node, const std::string& route, const http::Request& request,
                                            std::chrono::seconds timeout);
  // The reachable nodes that may be running the connector, its owner first.
  [[nodiscard]] std::vector<std::string> candidates(const Overview& overview, const std::string& key) const;

  [[nodiscard]] Result<http::Response> act_on_connector(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> merge_status(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> acknowledge_on_instances(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> restart_instances(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> list_nodes(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> list_connectors(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> delete_topic(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> ask_group_coordinator(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> add_metrics(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> show_definition(const std::string& route, const http::Request& request);
  [[nodiscard]] Result<http::Response> reload_nodes(const std::string& route, const http::Request& request);
  void add_move_routes(http::Router& router);
  [[nodiscard]] Result<http::Response> move_connector(const http::Request& request);
  // The response to a request about a connector that no reachable node runs.
  [[nodiscard]] http::Response unavailable_response(const Overview& overview, const std::string& key) const;

  const std::string self_;
  const bool shared_sinks_;
  const store::Store* const store_;
  std::map<std::string, http::Handler> local_;  // by method and pattern; constant after construction
};

// The JSON object in the body, or an empty one.
[[nodiscard]] boost::json::object body_of(const http::Response& response);
// An element of `connectors` in GET /api/v1/cluster. `others` are the nodes besides the owner that have the connector's file.
[[nodiscard]] boost::json::object assignment_json(const Overview& overview, const std::string& key, const std::vector<std::size_t>& others);

}  // namespace sluice::placement
