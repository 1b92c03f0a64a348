// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/cluster/cluster_api.hpp"

#include <algorithm>

#include "core/node/errc.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/placement/cluster/cluster_report.hpp"

namespace sluice::placement::cluster {
namespace {

constexpr std::size_t kPeerWorkers = 8;
constexpr const char* kReplicasRoute = "replicas";

std::string why_unavailable(const Assignment& assignment, const node::ClusterStatus& status) {
  if (!status.has_quorum) return "this node has no quorum";
  if (!assignment.owner) return "it is waiting to be assigned to a node";
  const node::MemberStatus& owner = status.members.at(*assignment.owner);
  return fmt::format("it is {} to node '{}', which {}", assignment.definition.pinned ? "pinned" : "assigned", owner.name,
                     owner.reachable ? "has not started it" : "is unreachable");
}

// Adds the state of the cluster to the response of GET /ready.
http::Response with_cluster_readiness(http::Response response, const node::Cluster& cluster) {
  const auto ready = cluster.check_ready();
  if (ready) return response;
  boost::json::object body = body_of(response);
  body["ready"] = false;
  body["reason"] = ready.error().message();
  return http::json_response(body, 503);
}

}  // namespace

ClusterApi::ClusterApi(node::Cluster& cluster, Coordinator& coordinator, http::Router& router, const store::Store& store)
    : ApiForwarder(coordinator.name(), Sinks::kOnOwner, router, &store),
      cluster_(cluster),
      coordinator_(coordinator),
      workers_(kPeerWorkers) {
  add_peer_route(kReplicasRoute, [this](const http::Request&) { return http::json_response(replicas_json(cluster_)); });
  router.add({.method = "GET", .pattern = "/api/v1/cluster", .handler = [this](const http::Request& r) { return show_cluster(r); }});
  router.for_each_route([this](http::Route& route) {
    if (route.pattern != "/ready") return;
    route.handler = [this, local = route.handler](const http::Request& r) { return with_cluster_readiness(local(r), cluster_); };
  });
  cluster_.calls().set_handler([this](ByteVector call, node::PeerCalls::Respond respond) { receive(std::move(call), std::move(respond)); });
}

ClusterApi::~ClusterApi() {
  cluster_.calls().set_handler({});
  stop_.request_stop();
}

void ClusterApi::receive(ByteVector call, node::PeerCalls::Respond respond) {
  if (call.empty()) {
    const auto report = coordinator_.report();
    return respond(report ? encode(*report) : ByteVector());
  }
  workers_.run([this, call = std::move(call), respond = std::move(respond)] {
    respond(stop_.stop_requested() ? ByteVector() : serve_peer(call, stop_.get_token()));
  });
}

Result<http::Response> ClusterApi::call_peer(const std::string& node, const ForwardedRequest& forwarded, std::chrono::seconds timeout) {
  const auto members = cluster_.status().members;
  const auto member = std::ranges::find(members, node, &node::MemberStatus::name);
  if (member != members.end() && member->reachable) {
    const auto bytes =
        cluster_.calls().call(narrow<bus::PeerIndex>(member - members.begin()), encode(forwarded), timeout, forwarded.request.stop);
    if (auto response = bytes ? decode_response(*bytes) : std::nullopt) return *std::move(response);
  }
  return fail(http::Errc::kNotReady, fmt::format("node '{}' did not respond", node));
}

ApiForwarder::Unavailable ClusterApi::unavailable(const Overview& overview, const std::string& key) const {
  const Assignment& assignment = overview.assignments.at(key);
  const std::string reason = why_unavailable(assignment, cluster_.status());
  Unavailable out{Error(http::Errc::kNotReady, fmt::format("connector '{}' is unavailable: {}", key, reason)), reason};
  for (const std::string& topic : assignment.definition.topics) {
    if (topic != client::to_string(pipeline::dead_letter_topic(key)) && topic.find_first_of("*?") == std::string::npos)
      out.topics.push_back(topic);
  }
  return out;
}

Result<void> ClusterApi::check_peers_support(std::string_view feature) const {
  if (cluster_.status().feature_level >= metadata::FeatureLevel::kNegotiated) return {};
  return fail(node::Errc::kFeatureLevel,
              fmt::format("{} needs feature level 2; upgrade all nodes, then run `sluice cluster upgrade`", feature));
}

std::string ClusterApi::backend_metrics(bool /*store_up*/) const {
  return replication_metrics(cluster_);
}

http::Response ClusterApi::show_cluster(const http::Request& request) {
  const Overview current = overview();
  std::map<std::string, boost::json::object> replicas;
  for (const auto& [node, response] : ask_all(current.names, kReplicasRoute, request)) {
    if (response.status == 200) replicas[node] = body_of(response);
  }
  return http::json_response(cluster_json(cluster_.status(), std::move(replicas), current));
}

}  // namespace sluice::placement::cluster
