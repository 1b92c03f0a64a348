// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/cluster/cluster_api.hpp"

#include <algorithm>
#include <boost/json.hpp>

#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/status_json.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/placement/cluster/cluster_report.hpp"

namespace sluice::cluster {
namespace json = boost::json;
namespace {

constexpr std::size_t kPeerWorkers = 8;
constexpr std::chrono::seconds kListTimeout{5};
constexpr std::chrono::minutes kOwnerTimeout{10};  // an audit reads a whole topic; a dead link ends the wait sooner
constexpr const char* kReplicasRoute = "replicas";

json::object object_of(const Result<http::Response>& response) {
  boost::system::error_code error;
  json::value value = response && response->status == 200 ? json::parse(response->body, error) : json::value();
  return value.is_object() ? std::move(value.get_object()) : json::object();
}

std::string why_unavailable(const Assignment& assignment, const node::ClusterStatus& status) {
  if (!status.has_quorum) return "this node has no quorum";
  if (!assignment.owner) return "it is waiting to be assigned to a node";
  const node::MemberStatus& owner = status.members.at(*assignment.owner);
  return fmt::format("it is {} to node '{}', which {}", assignment.definition.pinned ? "pinned" : "assigned", owner.name,
                     owner.reachable ? "has not started it" : "is unreachable");
}

json::object unavailable_row(const std::string& key, const Assignment& assignment, const node::ClusterStatus& status) {
  pipeline::ConnectorStatus connector;
  connector.key = key;
  connector.type = assignment.definition.is_sink ? config::ConnectorType::kSink : config::ConnectorType::kSource;
  connector.plugin = assignment.definition.plugin;
  connector.state = pipeline::State::kStopped;
  json::object row = http::connector_summary_json(connector);
  row["node"] = assignment.owner ? json::value(status.members.at(*assignment.owner).name) : json::value();
  json::array& topics = row["topics"].emplace_array();
  for (const std::string& topic : assignment.definition.topics) {
    if (topic != client::to_string(pipeline::dead_letter_topic(key)) && topic.find_first_of("*?") == std::string::npos)
      topics.emplace_back(topic);
  }
  row["managed_by"] = assignment.definition.is_stored() ? json::value() : json::value("file");
  row["unavailable"] = why_unavailable(assignment, status);
  return row;
}

}  // namespace

ClusterApi::ClusterApi(node::Cluster& cluster, const Coordinator& coordinator, http::Router& router)
    : cluster_(cluster), coordinator_(coordinator), workers_(kPeerWorkers) {
  router.for_each_route([this](http::Route& route) { wrap(route); });
  local_[kReplicasRoute] = [this](const http::Request&) { return http::json_response(replicas_json(cluster_)); };
  router.add({.method = "GET", .pattern = "/api/v1/cluster", .handler = [this](const http::Request& request) {
                return http::json_response(cluster_json(cluster_.status(), ask_all(kReplicasRoute, request), coordinator_.overview()));
              }});
  cluster_.calls().set_handler(
      [this](ByteVector call, node::PeerCalls::Respond respond) { serve_peer(std::move(call), std::move(respond)); });
}

ClusterApi::~ClusterApi() {
  cluster_.calls().set_handler({});
  stop_.request_stop();
}

void ClusterApi::wrap(http::Route& route) {
  const std::string name = route.method + " " + route.pattern;
  decltype(&ClusterApi::call_owner) handle = nullptr;
  if (route.pattern.contains("{key}") && !route.pattern.starts_with("/api/v1/definitions/")) handle = &ClusterApi::call_owner;
  if (name == "GET /api/v1/connectors") handle = &ClusterApi::list_connectors;
  if (name == "GET /metrics") handle = &ClusterApi::add_metrics;
  if (name.starts_with("DELETE /api/v1/topics/")) handle = &ClusterApi::delete_topic;
  if (handle == nullptr) return;
  local_[name] = std::exchange(
      route.handler, http::answer_with([this, name, handle](const http::Request& request) { return (this->*handle)(name, request); }));
}

void ClusterApi::serve_peer(ByteVector call, node::PeerCalls::Respond respond) {
  if (call.empty()) {
    const auto report = coordinator_.report();
    return respond(report ? encode(*report) : ByteVector());
  }
  workers_.run([this, call = std::move(call), respond = std::move(respond)] {
    auto forwarded = decode_request(call);
    if (!forwarded || !local_.contains(forwarded->route) || stop_.stop_requested()) return respond({});
    forwarded->request.stop = stop_.get_token();
    try {
      respond(encode(local_.at(forwarded->route)(forwarded->request)));
    } catch (const std::exception& error) {
      respond(encode(http::problem(Error(Errc::kInternal, error.what()))));
    }
  });
}

Result<http::Response> ClusterApi::call_node(std::size_t member, const std::string& route, const http::Request& request,
                                             std::chrono::milliseconds timeout) {
  const node::ClusterStatus status = cluster_.status();
  if (member == status.self) return local_.at(route)(request);
  if (status.members.at(member).reachable) {
    const auto bytes =
        cluster_.calls().call(narrow<bus::PeerIndex>(member), encode(ForwardedRequest{route, request}), timeout, request.stop);
    if (auto response = bytes ? decode_response(*bytes) : std::nullopt) return *std::move(response);
  }
  return fail(http::Errc::kNotReady, fmt::format("node '{}' did not respond", status.members.at(member).name));
}

std::vector<json::object> ClusterApi::ask_all(const std::string& route, const http::Request& request) {
  std::vector<json::object> responses(cluster_.status().members.size());
  for (std::size_t i = 0; i < responses.size(); ++i) responses[i] = object_of(call_node(i, route, request, kListTimeout));
  return responses;
}

Result<http::Response> ClusterApi::call_owner(const std::string& route, const http::Request& request) {
  const std::string& key = request.parameters.at("key");
  const Assignments assignments = coordinator_.overview().assignments;
  if (!assignments.contains(key)) return local_.at(route)(request);
  const Assignment& assignment = assignments.at(key);
  const node::ClusterStatus status = cluster_.status();
  if (assignment.owner && status.members.at(*assignment.owner).reachable) {
    SLUICE_TRY(http::Response response, call_node(*assignment.owner, route, request, kOwnerTimeout));
    // Summaries of the connector have its key. Other documents, such as an exported state, must stay as they are.
    if (json::object body = object_of(response); body.contains("key") && body.contains("state")) {
      body["node"] = status.members[*assignment.owner].name;
      return http::json_response(body);
    }
    if (response.status != 404 || !response.body.contains(error_info(pipeline::Errc::kConnectorNotFound).name)) return response;
  }
  return fail(http::Errc::kNotReady, fmt::format("connector '{}' is unavailable: {}", key, why_unavailable(assignment, status)));
}

Result<http::Response> ClusterApi::list_connectors(const std::string& route, const http::Request& request) {
  const node::ClusterStatus status = cluster_.status();
  const Assignments assignments = coordinator_.overview().assignments;
  std::map<std::string, json::object> rows;
  for (const auto& [key, assignment] : assignments) rows[key] = unavailable_row(key, assignment, status);
  const std::vector<json::object> lists = ask_all(route, request);
  for (std::size_t i = 0; i < lists.size(); ++i) {
    if (!lists[i].contains("connectors")) continue;
    for (const json::value& row : lists[i].at("connectors").as_array()) {
      const std::string key(row.at("key").as_string());
      if (assignments.contains(key) && assignments.at(key).owner != i) continue;
      (rows[key] = row.as_object())["node"] = status.members[i].name;
    }
  }
  json::array list;
  for (auto& [key, row] : rows) list.push_back(std::move(row));
  json::object out;
  out["connectors"] = std::move(list);
  return http::json_response(out);
}

Result<http::Response> ClusterApi::delete_topic(const std::string& route, const http::Request& request) {
  const std::string topic = request.parameters.at("stream") + "/" + request.parameters.at("topic");
  for (const auto& [key, assignment] : coordinator_.overview().assignments) {
    if (std::ranges::count(assignment.definition.topics, topic) == 0) continue;
    return fail(pipeline::Errc::kTopicInUse, fmt::format("topic '{}' is used by connector '{}'", topic, key));
  }
  return local_.at(route)(request);
}

Result<http::Response> ClusterApi::add_metrics(const std::string& route, const http::Request& request) {
  http::Response response = local_.at(route)(request);
  // A node that is being rebuilt cannot describe its topics, and its replication metrics matter most then.
  if (response.status != 200) response = {.content_type = std::string(metrics::kContentType)};
  response.body += replication_metrics(cluster_);
  return response;
}

}  // namespace sluice::cluster
