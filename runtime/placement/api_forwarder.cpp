// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/api_forwarder.hpp"

#include <algorithm>
#include <array>
#include <future>

#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/health_json.hpp"
#include "runtime/api/http/status_json.hpp"
#include "runtime/api/metrics/exposition.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/not_running.hpp"
#include "runtime/placement/connector_health.hpp"

namespace sluice::placement {
namespace json = boost::json;
namespace {

constexpr std::chrono::seconds kStatusTimeout{5};
constexpr std::chrono::seconds kGroupTimeout{20};
constexpr std::chrono::minutes kActionTimeout{10};  // an audit reads a whole topic; a dead peer ends the wait sooner

bool failed_with(const http::Response& response, pipeline::Errc code) {
  return response.status != 200 && response.body.contains(error_info(code).name);
}

// Adds the health that an older release omits, and the node if there is one.
// Summaries of the connector have its key. Other documents, such as an exported state, must stay as they are.
http::Response complete_summary(http::Response response, const std::string& node) {
  json::object body = response.status == 200 ? body_of(response) : json::object();
  if (!body.contains("key") || !body.contains("state")) return response;
  http::add_missing_health(body);
  if (!node.empty()) body["node"] = node;
  return http::json_response(body);
}

// Adds the items of `other[list]` that `into[list]` lacks. Of two tables with one name, a held one wins, then one that is not streaming.
void merge_items(json::object& into, const json::object& other, std::string_view list, std::initializer_list<std::string_view> identity) {
  const json::value* const more = other.if_contains(list);
  if (more == nullptr) return;
  const auto id_of = [&](const json::value& item) {
    std::string id;
    for (const std::string_view field : identity) id += json::serialize(item.at(field));
    return id;
  };
  const auto trouble = [](const json::value& item) {
    const json::value* const state = item.as_object().if_contains("state");
    return std::pair(state != nullptr && *state == "held", state != nullptr && *state != "streaming");
  };
  json::array& items = into.emplace(list, json::array()).first->value().as_array();
  std::map<std::string, std::size_t> places;
  for (std::size_t i = 0; i < items.size(); ++i) places[id_of(items[i])] = i;
  for (const json::value& item : more->as_array()) {
    const auto [place, is_new] = places.try_emplace(id_of(item), items.size());
    if (is_new) items.push_back(item);
    if (trouble(item) > trouble(items[place->second])) items[place->second] = item;
  }
}

// Each instance knows only its own conditions and tables.
void merge_problems(json::object& into, const json::object& other) {
  merge_items(into, other, "conditions", {"code", "subject"});
  merge_items(into, other, "tables", {"name"});
  const auto held = [](const json::object& of) { return of.contains("held_tables") ? of.at("held_tables").to_number<std::int64_t>() : 0; };
  if (held(other) > held(into)) into["held_tables"] = held(other);
  // An inactive instance does not make the connector inactive.
  if (other.contains("health") && http::health_in(other) > std::max(http::health_in(into), pipeline::Health::kInactive)) {
    into["health"] = other.at("health");
    into["health_cause"] = other.at("health_cause");
  }
}

// Every instance of a sink reports all partitions, so the instance that most needs attention stands for the connector.
bool merge_row(json::object& merged, json::object row, const std::string& node) {
  static constexpr std::array<std::string_view, 9> kByUrgency{"stopped",    "paused",   "running", "starting", "stopping",
                                                              "connecting", "retrying", "stalled", "error"};
  const auto urgency = [](const json::object& of) { return std::ranges::find(kByUrgency, std::string_view(of.at("state").as_string())); };
  json::array nodes = merged.empty() ? json::array() : merged.at("nodes").as_array();
  nodes.emplace_back(node);
  http::add_missing_health(row);
  const bool replaces = merged.empty() || urgency(row) > urgency(merged);
  if (replaces) {
    merged.swap(row);
    merged["node"] = node;
  }
  merge_problems(merged, row);
  merged["nodes"] = std::move(nodes);
  return replaces;
}

std::vector<std::string> reachable_nodes(const Overview& overview, const std::string& self) {
  std::vector<std::string> nodes{self};
  for (std::size_t i = 0; i < overview.names.size(); ++i) {
    if (overview.nodes[i].reachable && overview.names[i] != self) nodes.push_back(overview.names[i]);
  }
  return nodes;
}

json::value owner_json(const Overview& overview, const Assignment& assignment) {
  return assignment.owner ? json::value(overview.names.at(*assignment.owner)) : json::value();
}

}  // namespace

json::object body_of(const http::Response& response) {
  boost::system::error_code error;
  json::value value = json::parse(response.body, error);
  return value.is_object() ? std::move(value.get_object()) : json::object();
}

json::object assignment_json(const Overview& overview, const std::string& key, const std::vector<std::size_t>& others) {
  const Assignment& assignment = overview.assignments.at(key);
  json::array standby;
  for (const std::size_t node : others) {
    if (!assignment.definition.pinned) standby.emplace_back(overview.names[node]);
  }
  json::object versions;
  for (std::size_t i = 0; i < overview.nodes.size(); ++i) {
    if (!overview.can_run(i, key)) continue;
    if (const std::string& version = overview.nodes[i].inventory->at(key).plugin_version; !version.empty())
      versions[overview.names[i]] = version;
  }
  return {{"key", key},
          {"node", owner_json(overview, assignment)},
          {"epoch", assignment.epoch.value()},
          {"pinned", assignment.definition.pinned},
          {"standby", std::move(standby)},
          {"plugin_versions", std::move(versions)}};
}

ApiForwarder::ApiForwarder(std::string self, Sinks sinks, http::Router& router, const store::Store* store)
    : self_(std::move(self)), shared_sinks_(sinks == Sinks::kShared), store_(store) {
  router.for_each_route([this](http::Route& route) { wrap(route); });
  add_move_routes(router);
}

// The names are part of the protocol between nodes.
void ApiForwarder::wrap(http::Route& route) {
  const std::string name = route.method + " " + route.pattern;
  const bool is_status = name == "GET /api/v1/connectors/{key}" || name.ends_with("{key}/why") || name == "GET /ready/{key}";
  decltype(&ApiForwarder::act_on_connector) handle = nullptr;
  if (is_status || route.pattern.starts_with("/api/v1/connectors/{key}")) handle = &ApiForwarder::act_on_connector;
  if ((is_status || name.ends_with("{key}/flush")) && shared_sinks_) handle = &ApiForwarder::merge_status;
  if (name.ends_with("{key}/acknowledge") && shared_sinks_) handle = &ApiForwarder::acknowledge_on_instances;
  if (name.ends_with("{key}/restart") && shared_sinks_) handle = &ApiForwarder::restart_instances;
  if (name == "GET /api/v1/nodes") handle = &ApiForwarder::list_nodes;
  if (name == "GET /api/v1/connectors") handle = &ApiForwarder::list_connectors;
  if (name == "GET /api/v1/definitions/{key}") handle = &ApiForwarder::show_definition;
  if (name == "POST /api/v1/reload") handle = &ApiForwarder::reload_nodes;
  if (name == "GET /metrics") handle = &ApiForwarder::add_metrics;
  if (name.starts_with("DELETE /api/v1/topics/")) handle = &ApiForwarder::delete_topic;
  if (route.pattern.starts_with("/api/v1/groups")) handle = &ApiForwarder::ask_group_coordinator;
  if (handle == nullptr) return;
  local_[name] = std::exchange(
      route.handler, http::answer_with([this, name, handle](const http::Request& request) { return (this->*handle)(name, request); }));
}

http::Response ApiForwarder::serve(const std::string& route, const http::Request& request) {
  if (const auto found = local_.find(route); found != local_.end()) return found->second(request);
  return http::problem(Error(http::Errc::kNoSuchRoute, fmt::format("'{}' does not serve {}; upgrade it", self_, route)));
}

ByteVector ApiForwarder::serve_peer(Bytes call, std::stop_token stop) {
  auto forwarded = decode_request(call);
  if (!forwarded) return encode(http::problem(Error(http::Errc::kBadRequest, "the forwarded request is malformed")));
  forwarded->request.stop = std::move(stop);
  try {
    return encode(serve(forwarded->route, forwarded->request));
  } catch (const std::exception& error) {
    return encode(http::problem(Error(Errc::kInternal, error.what())));
  }
}

Result<http::Response> ApiForwarder::call(const std::string& node, const std::string& route, const http::Request& request,
                                          std::chrono::seconds timeout) {
  if (node == self_) return serve(route, request);
  return call_peer(node, {route, request}, timeout);
}

ApiForwarder::Responses ApiForwarder::ask_all(const std::vector<std::string>& nodes, const std::string& route,
                                              const http::Request& request) {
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

std::vector<std::string> ApiForwarder::candidates(const Overview& overview, const std::string& key) const {
  const Assignment& assignment = overview.assignments.at(key);
  const bool shared = shared_sinks_ && assignment.definition.is_sink && !assignment.definition.pinned;
  std::vector<std::string> nodes;
  for (std::size_t i = 0; i < overview.names.size(); ++i) {
    const bool owns = assignment.owner == i;
    if (!overview.nodes[i].reachable || !(owns || shared) || (shared_sinks_ && !overview.can_run(i, key))) continue;
    nodes.insert(owns ? nodes.begin() : nodes.end(), overview.names[i]);
  }
  return nodes;
}

http::Response ApiForwarder::unavailable_response(const Overview& overview, const std::string& key) const {
  const Error error = unavailable(overview, key).error;
  if (!error.is(http::Errc::kNotReady)) return http::problem(error);
  const std::string hint = unavailable_hint(overview, key, is_connected());
  ErrorInfo info = error_info(http::Errc::kNotReady);
  info.explanation = hint;
  return http::problem(info, error.message());
}

Result<http::Response> ApiForwarder::act_on_connector(const std::string& route, const http::Request& request) {
  const std::string& key = request.parameters.at("key");
  const Overview current = overview();
  if (!current.assignments.contains(key)) return serve(route, request);
  std::vector<std::string> nodes = candidates(current, key);
  if (route.ends_with("/logs")) std::ranges::partition(nodes, [this](const std::string& node) { return node == self_; });
  Result<http::Response> last = unavailable_response(current, key);
  for (const std::string& node : nodes) {
    SLUICE_TRY(http::Response response, call(node, route, request, kActionTimeout));
    if (failed_with(response, pipeline::Errc::kConnectorNotFound)) continue;
    last = route.ends_with(http::kRunActionRoute) ? std::move(response) : complete_summary(std::move(response), shared_sinks_ ? "" : node);
    if (failed_with(*last, pipeline::Errc::kNotBlocked)) continue;  // another instance of a shared sink may be
    // Only an instance that has partitions can retry dead letters.
    if (!failed_with(*last, pipeline::Errc::kBusy) || !pipeline::is_not_running(body_of(*last))) break;
  }
  return last;
}

Result<http::Response> ApiForwarder::merge_status(const std::string& route, const http::Request& request) {
  const std::string& key = request.parameters.at("key");
  const Overview current = overview();
  if (!current.assignments.contains(key)) return serve(route, request);
  json::object merged;
  unsigned status = 0;
  for (const auto& [node, response] : ask_all(candidates(current, key), route, request)) {
    if (json::object row = body_of(response); row.contains("state") && merge_row(merged, std::move(row), node)) status = response.status;
  }
  if (merged.empty()) return unavailable_response(current, key);
  return http::json_response(merged, status);
}

// The first instance removes the stored conditions. The others read that at once, and remove those that they have not stored yet.
Result<http::Response> ApiForwarder::acknowledge_on_instances(const std::string& route, const http::Request& request) {
  const std::string& key = request.parameters.at("key");
  const Overview current = overview();
  if (!current.assignments.contains(key)) return serve(route, request);
  json::object merged;
  Result<http::Response> failure = unavailable_response(current, key);
  bool may_remain = false;
  for (const std::string& node : candidates(current, key)) {
    Result<http::Response> response = call(node, route, request, kActionTimeout);
    if (response && response->status == 200) {
      merged["connector"] = key;
      merge_items(merged, body_of(*response), "acknowledged", {"code", "subject"});
    } else if (!may_remain && !(response && failed_with(*response, pipeline::Errc::kConnectorNotFound))) {
      may_remain = !response || !failed_with(*response, pipeline::Errc::kNoSuchCondition);
      failure = std::move(response);
    }
  }
  if (merged.empty() || (may_remain && merged.at("acknowledged").as_array().empty())) return failure;
  return http::json_response(merged);
}

// Each worker validates its own plugin file, so each must be asked. A worker that rejects it keeps its instance.
Result<http::Response> ApiForwarder::restart_instances(const std::string& route, const http::Request& request) {
  const std::string& key = request.parameters.at("key");
  const Overview current = overview();
  if (!current.assignments.contains(key) || !current.assignments.at(key).definition.shared) return act_on_connector(route, request);
  http::Request forwarded = request;
  forwarded.parameters[kAsksEachNode] = "true";
  std::optional<http::Response> restarted;
  std::optional<http::Response> busy;
  http::Response failure;
  std::vector<std::string> reasons;
  for (const std::string& node : candidates(current, key)) {
    const Result<http::Response> called = call(node, route, forwarded, kActionTimeout);
    http::Response response = called ? *called : http::problem(called.error());
    if (response.status == 200) {
      if (!restarted) restarted = complete_summary(std::move(response), "");
    } else if (failed_with(response, pipeline::Errc::kBusy)) {
      busy = std::move(response);  // an older release makes the other workers restart by themselves
    } else if (!failed_with(response, pipeline::Errc::kConnectorNotFound)) {
      const json::value detail = body_of(response)["detail"];
      reasons.push_back(fmt::format("worker '{}': {}", node, detail.is_string() ? detail.get_string().c_str() : "no reason given"));
      failure = std::move(response);
    }
  }
  if (reasons.empty()) return restarted.value_or(busy.value_or(unavailable_response(current, key)));
  json::object body = body_of(failure);
  body["detail"] = fmt::format("{}{}", fmt::join(reasons, "; "), restarted ? "; the other workers have restarted it" : "");
  failure.body = json::serialize(body);
  return failure;
}

Result<http::Response> ApiForwarder::list_nodes(const std::string& route, const http::Request& request) {
  json::array nodes;
  for (const auto& [node, response] : ask_all(reachable_nodes(overview(), self_), route, request)) {
    json::object body = body_of(response);
    if (!body.contains("nodes")) continue;
    for (json::value& row : body.at("nodes").as_array()) nodes.emplace_back(std::move(row)).as_object()["name"] = node;
  }
  return http::json_response(json::object{{"nodes", std::move(nodes)}});
}

Result<http::Response> ApiForwarder::list_connectors(const std::string& route, const http::Request& request) {
  const Overview current = overview();
  std::map<std::string, json::object> rows;
  json::object jobs;
  for (const auto& [node, response] : ask_all(reachable_nodes(current, self_), route, request)) {
    if (response.status != 200 && node == self_) return response;
    const json::object body = body_of(response);
    if (!body.contains("connectors")) continue;
    config::merge_patch(jobs, config::object_at(body, "job_of"));
    for (const json::value& row : body.at("connectors").as_array()) {
      const std::string key(row.at("key").as_string());
      if (shared_sinks_) {
        merge_row(rows[key], row.as_object(), node);
      } else if (!current.assignments.contains(key) || current.is_owner(node, key)) {
        (rows[key] = row.as_object())["node"] = node;
        http::add_missing_health(rows[key]);
      }
    }
  }
  for (const auto& [key, assignment] : current.assignments) {
    if (rows.contains(key)) continue;
    const Unavailable why = unavailable(current, key);
    pipeline::ConnectorStatus status;
    status.key = key;
    status.type = assignment.definition.is_sink ? config::ConnectorType::kSink : config::ConnectorType::kSource;
    status.plugin = assignment.definition.plugin;
    status.enabled = assignment.definition.enabled;
    status.state = pipeline::State::kStopped;
    status.since = system_clock().wall();
    const bool lag_known = store_ != nullptr && is_connected() && read_sink_lag(*store_, assignment.definition, status);
    pipeline::Problem problem = pipeline::to_problem(pipeline::to_outcome(why.error), system_clock().wall());
    if (why.error.is(http::Errc::kNotReady)) {
      problem.hint = unavailable_hint(current, key, is_connected());
    } else {
      status.last_error = problem;
    }
    problem.text = why.reason;
    json::object& row = rows[key] = http::connector_summary_json(status);
    http::put_health(row, unavailable_health(current, key, is_connected(), std::move(problem)));
    row["node"] = owner_json(current, assignment);
    row["topics"] = json::value_from(why.topics);
    row["managed_by"] = assignment.definition.is_stored() ? json::value() : json::value("file");
    row["unavailable"] = why.reason;
    row["lag_known"] = lag_known;
    if (jobs.contains(key)) row["job"] = jobs.at(key);
  }
  json::object out;
  if (!jobs.empty()) out["job_of"] = jobs;
  json::array& list = out["connectors"].emplace_array();
  for (auto& [key, row] : rows) list.push_back(std::move(row));
  return http::json_response(out);
}

Result<http::Response> ApiForwarder::delete_topic(const std::string& route, const http::Request& request) {
  const std::string topic = request.parameters.at("stream") + "/" + request.parameters.at("topic");
  for (const auto& [key, assignment] : overview().assignments) {
    if (std::ranges::count(assignment.definition.topics, topic) > 0)
      return fail(pipeline::Errc::kTopicInUse, fmt::format("topic '{}' is used by connector '{}'", topic, key));
  }
  return serve(route, request);
}

// Every node but the coordinator refuses the request.
Result<http::Response> ApiForwarder::ask_group_coordinator(const std::string& route, const http::Request& request) {
  const auto refused = [](const http::Response& response) {
    return response.status != 200 && body_of(response)["code"] == "group.not_coordinator";
  };
  http::Response response = serve(route, request);
  const Overview current = overview();
  for (std::size_t i = 0; i < current.names.size() && refused(response); ++i) {
    if (!current.nodes[i].reachable || current.names[i] == self_) continue;
    SLUICE_TRY(response, call(current.names[i], route, request, kGroupTimeout));
  }
  return response;
}

Result<http::Response> ApiForwarder::add_metrics(const std::string& route, const http::Request& request) {
  http::Response response = serve(route, request);
  // A node cannot describe its topics during a rebuild or an outage, when the back end's metrics matter most.
  const bool store_up = response.status == 200;
  if (!store_up) response = {.content_type = std::string(metrics::kContentType)};
  response.body += placement_metrics(overview(), is_connected()) + backend_metrics(store_up);
  return response;
}

// Each node shows its own file, which need not be the one that runs.
Result<http::Response> ApiForwarder::show_definition(const std::string& route, const http::Request& request) {
  if (request.parameters.contains(kAsksOwner)) return act_on_connector(route, request);
  http::Response response = serve(route, request);
  const std::string& key = request.parameters.at("key");
  const Overview current = overview();
  if (response.status != 200 || !current.assignments.contains(key) || !current.assignments.at(key).owner) return response;
  const std::vector<std::size_t> differing = current.conflicts_with_owner(key);
  if (std::ranges::none_of(differing, [&](std::size_t i) { return current.names[i] == self_; })) return response;
  json::object body = body_of(response);
  body["conflict"] = fmt::format("'{}' runs the connector with other settings than these of '{}'",
                                 current.names[*current.assignments.at(key).owner], self_);
  return http::json_response(body);
}

}  // namespace sluice::placement
