// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/kafka/workers_api.hpp"

#include <algorithm>
#include <array>
#include <future>
#include <string_view>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/status_json.hpp"
#include "runtime/api/metrics/exposition.hpp"
#include "runtime/pipeline/failure.hpp"

namespace sluice::workers {

namespace {

namespace json = boost::json;

constexpr std::chrono::seconds kStatusTimeout{5};
constexpr std::chrono::minutes kActionTimeout{10};  // an audit reads a whole topic

json::object body_of(const http::Response& response) {
  boost::system::error_code error;
  json::value value = json::parse(response.body, error);
  return value.is_object() ? std::move(value.get_object()) : json::object();
}

bool failed_with(const http::Response& response, pipeline::Errc code) {
  return response.status != 200 && response.body.contains(error_info(code).name);
}

// The live workers that may be running the connector, its owner first.
std::vector<std::string> candidates(const Overview& overview, const std::string& key) {
  const cluster::Assignment& assignment = overview.assignments.at(key);
  std::vector<std::string> nodes;
  for (std::size_t i = 0; i < overview.names.size(); ++i) {
    const bool owns = assignment.owner == i;
    if (!overview.can_run(i, key) || (!owns && (!assignment.definition.is_sink || assignment.definition.pinned))) continue;
    nodes.insert(owns ? nodes.begin() : nodes.end(), overview.names[i]);
  }
  return nodes;
}

// Every instance of a sink reports all partitions, so the instance that most needs attention stands for the connector.
bool merge_row(json::object& merged, json::object row, const std::string& node) {
  static constexpr std::array<std::string_view, 9> kByUrgency{"stopped",    "paused",   "running", "starting", "stopping",
                                                              "connecting", "retrying", "stalled", "error"};
  const auto urgency = [](const json::object& of) { return std::ranges::find(kByUrgency, std::string_view(of.at("state").as_string())); };
  json::array nodes = merged.empty() ? json::array() : merged.at("nodes").as_array();
  nodes.emplace_back(node);
  const bool replaces = merged.empty() || urgency(row) > urgency(merged);
  if (replaces) (merged = std::move(row))["node"] = node;
  merged["nodes"] = std::move(nodes);
  return replaces;
}

json::value owner_name(const Overview& overview, const cluster::Assignment& assignment) {
  return assignment.owner ? json::value(overview.names[*assignment.owner]) : json::value();
}

}  // namespace

WorkersApi::WorkersApi(store::kafka::InternalTopics& internal, Scheduler& scheduler, http::Router& router)
    : connection_(*internal.connection()), node_(internal.config().node), scheduler_(scheduler) {
  router.for_each_route([this](http::Route& route) { wrap(route); });
  router.add({.method = "GET", .pattern = "/api/v1/cluster", .handler = [this](const http::Request&) { return show_workers(); }});
  calls_.emplace(internal, [this](const cluster::ForwardedRequest& forwarded) {
    // After a freeze, the caller has long given up.
    if (scheduler_.roster().isolated())
      return http::problem(Error(http::Errc::kNotReady, fmt::format("worker '{}' is reconnecting", node_)));
    return serve(forwarded.route, forwarded.request);
  });
}

void WorkersApi::wrap(http::Route& route) {
  const std::string name = route.method + " " + route.pattern;
  decltype(&WorkersApi::act_on_connector) handle = nullptr;
  if (route.pattern.starts_with("/api/v1/connectors/{key}")) handle = &WorkersApi::act_on_connector;
  if (name == "GET /api/v1/connectors/{key}" || name.ends_with("{key}/why") || name == "GET /ready/{key}")
    handle = &WorkersApi::show_connector;
  if (name == "GET /api/v1/connectors") handle = &WorkersApi::list_connectors;
  if (name == "GET /metrics") handle = &WorkersApi::add_metrics;
  if (name.starts_with("DELETE /api/v1/topics/")) handle = &WorkersApi::delete_topic;
  if (handle == nullptr) return;
  local_[name] = std::exchange(
      route.handler, http::answer_with([this, name, handle](const http::Request& request) { return (this->*handle)(name, request); }));
}

http::Response WorkersApi::serve(const std::string& route, const http::Request& request) {
  http::Response response = local_.at(route)(request);
  if (response.status != 200 || !(route.ends_with("/seek") || route.ends_with("/restart"))) return response;
  const auto announced = scheduler_.announce_restart(request.parameters.at("key"));
  return announced ? response : http::problem(announced.error());
}

Result<http::Response> WorkersApi::call(const std::string& node, const std::string& route, const http::Request& request,
                                        std::chrono::seconds timeout) {
  if (node == node_) return serve(route, request);
  const auto deadline = store::kafka::Steady::now() + timeout;
  return calls_->call(node, {route, request}, [&] {
    const Overview overview = scheduler_.roster().overview();
    const auto index = static_cast<std::size_t>(std::ranges::find(overview.names, node) - overview.names.begin());
    const bool alive = index < overview.nodes.size() && overview.nodes[index].healthy;
    return alive && connection_.check() && !request.stop.stop_requested() && store::kafka::Steady::now() < deadline;
  });
}

WorkersApi::Responses WorkersApi::ask_all(const std::vector<std::string>& nodes, const std::string& route, const http::Request& request) {
  std::vector<std::future<Result<http::Response>>> pending(nodes.size());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    pending[i] = std::async(std::launch::async, [&, i] { return call(nodes[i], route, request, kStatusTimeout); });
  }
  Responses responses;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (auto response = pending[i].get()) responses.emplace_back(nodes[i], *std::move(response));
  }
  return responses;
}

Error WorkersApi::unavailable(const Overview& overview, const std::string& key) const {
  if (const auto health = connection_.check(); !health) return health.error();
  const cluster::Assignment& assignment = overview.assignments.at(key);
  if (!assignment.owner) return {http::Errc::kNotReady, fmt::format("connector '{}' is waiting to be assigned to a worker", key)};
  return {http::Errc::kNotReady, fmt::format("connector '{}' is {} to worker '{}', which is down or has not started it{}", key,
                                             assignment.definition.pinned ? "pinned" : "assigned", overview.names[*assignment.owner],
                                             assignment.definition.pinned ? "; set `node` to move it" : "")};
}

Result<http::Response> WorkersApi::act_on_connector(const std::string& route, const http::Request& request) {
  const std::string& key = request.parameters.at("key");
  const Overview overview = scheduler_.roster().overview();
  if (!overview.assignments.contains(key)) return serve(route, request);
  std::vector<std::string> nodes = candidates(overview, key);
  if (route.ends_with("/logs")) std::ranges::partition(nodes, [this](const std::string& node) { return node == node_; });
  Result<http::Response> last = fail(unavailable(overview, key));
  for (const std::string& node : nodes) {
    SLUICE_TRY(http::Response response, call(node, route, request, kActionTimeout));
    if (failed_with(response, pipeline::Errc::kConnectorNotFound)) continue;
    // Only an instance that has partitions can retry dead letters.
    if (!failed_with(response, pipeline::Errc::kBusy) || !response.body.contains("is not running")) return response;
    last = std::move(response);
  }
  return last;
}

Result<http::Response> WorkersApi::show_connector(const std::string& route, const http::Request& request) {
  const std::string& key = request.parameters.at("key");
  const Overview overview = scheduler_.roster().overview();
  if (!overview.assignments.contains(key)) return serve(route, request);
  json::object merged;
  unsigned status = 0;
  for (const auto& [node, response] : ask_all(candidates(overview, key), route, request)) {
    if (json::object row = body_of(response); row.contains("state") && merge_row(merged, std::move(row), node)) status = response.status;
  }
  if (merged.empty()) return fail(unavailable(overview, key));
  return http::json_response(merged, status);
}

Result<http::Response> WorkersApi::list_connectors(const std::string& route, const http::Request& request) {
  const Overview overview = scheduler_.roster().overview();
  std::vector<std::string> nodes{node_};
  for (std::size_t i = 0; i < overview.names.size(); ++i) {
    if (overview.nodes[i].healthy && overview.names[i] != node_) nodes.push_back(overview.names[i]);
  }
  std::map<std::string, json::object> rows;
  for (const auto& [node, response] : ask_all(nodes, route, request)) {
    if (response.status != 200 && node == node_) return response;
    const json::object body = body_of(response);
    if (!body.contains("connectors")) continue;
    for (const json::value& row : body.at("connectors").as_array())
      merge_row(rows[std::string(row.at("key").as_string())], row.as_object(), node);
  }
  for (const auto& [key, assignment] : overview.assignments) {
    if (rows.contains(key)) continue;
    const Error why = unavailable(overview, key);
    pipeline::ConnectorStatus status;
    status.key = key;
    status.type = assignment.definition.is_sink ? config::ConnectorType::kSink : config::ConnectorType::kSource;
    status.plugin = assignment.definition.plugin;
    status.state = pipeline::State::kStopped;
    if (!why.is(http::Errc::kNotReady)) status.last_error = pipeline::to_problem(pipeline::to_outcome(why), system_clock().wall());
    json::object& row = rows[key] = http::connector_summary_json(status);
    row["node"] = owner_name(overview, assignment);
    row["topics"].emplace_array();
    row["managed_by"] = assignment.definition.is_stored() ? json::value() : json::value("file");
    row["unavailable"] = why.message();
  }
  json::object out;
  json::array& list = out["connectors"].emplace_array();
  for (auto& [key, row] : rows) list.push_back(std::move(row));
  return http::json_response(out);
}

Result<http::Response> WorkersApi::delete_topic(const std::string& route, const http::Request& request) {
  const std::string topic = request.parameters.at("stream") + "/" + request.parameters.at("topic");
  for (const auto& [key, assignment] : scheduler_.roster().overview().assignments) {
    if (std::ranges::count(assignment.definition.topics, topic) > 0)
      return fail(pipeline::Errc::kTopicInUse, fmt::format("topic '{}' is used by connector '{}'", topic, key));
  }
  return serve(route, request);
}

Result<http::Response> WorkersApi::add_metrics(const std::string& route, const http::Request& request) {
  http::Response response = serve(route, request);
  const int up = response.status == 200 ? 1 : 0;
  if (up == 0) response = {.content_type = std::string(metrics::kContentType)};
  response.body += fmt::format("# HELP sluice_backend_up 1 if Kafka responds.\n# TYPE sluice_backend_up gauge\nsluice_backend_up {}\n", up);
  return response;
}

http::Response WorkersApi::show_workers() {
  const Overview overview = scheduler_.roster().overview();
  const Result<void> health = connection_.check();
  json::array members;
  json::array connectors;
  json::array problems;
  if (!health) problems.emplace_back(health.error().to_string());
  for (std::size_t i = 0; i < overview.names.size(); ++i) {
    members.push_back(json::object{{"name", overview.names[i]},
                                   {"address", "-"},
                                   {"state", overview.nodes[i].healthy ? "up" : "unreachable"},
                                   {"primaries", 0},
                                   {"lag", 0},
                                   {"replicas", json::object()}});
  }
  for (const auto& [key, assignment] : overview.assignments) {
    json::array standby;
    for (std::size_t i = 0; i < overview.names.size(); ++i) {
      if (assignment.owner == i || !overview.can_run(i, key) || assignment.definition.pinned) continue;
      standby.emplace_back(overview.names[i]);
      if (overview.nodes[i].inventory->at(key).digest == assignment.definition.digest) continue;
      problems.emplace_back(fmt::format("connector '{}' has a different definition on worker '{}'", key, overview.names[i]));
    }
    if (health && !(assignment.owner && overview.can_run(*assignment.owner, key)))
      problems.emplace_back(unavailable(overview, key).message());
    connectors.push_back(json::object{{"key", key},
                                      {"node", owner_name(overview, assignment)},
                                      {"epoch", assignment.epoch.value()},
                                      {"pinned", assignment.definition.pinned},
                                      {"standby", standby}});
  }
  return http::json_response(json::object{{"name", connection_.config().name},
                                          {"node", node_},
                                          {"backend", "kafka"},
                                          {"quorum", health.has_value()},
                                          {"healthy", problems.empty()},
                                          {"members", members},
                                          {"connectors", connectors},
                                          {"problems", problems}});
}

}  // namespace sluice::workers
