// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/placement/workers_api.hpp"

#include <algorithm>

#include "core/base/random.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/placement/plugin_versions.hpp"

namespace sluice::placement::kafka {
namespace json = boost::json;
namespace {

// A message is one of these tags, `<caller>/<random>`, a newline and JSON.
constexpr char kRequestTag = '?';
constexpr char kResponseTag = '!';
constexpr std::chrono::milliseconds kResponseSlice{200};

std::string call_message(char tag, const std::string& id, Bytes body) {
  return fmt::format("{}{}\n{}", tag, id, as_text(body));
}

}  // namespace

WorkersApi::WorkersApi(store::kafka::InternalTopics& internal, Scheduler& scheduler, http::Router& router, const store::Store& store)
    : ApiForwarder(internal.config().node, Sinks::kShared, router, &store),
      internal_(internal),
      connection_(*internal.connection()),
      scheduler_(scheduler) {
  router.add({.method = "GET", .pattern = "/api/v1/cluster", .handler = [this](const http::Request&) { return show_workers(); }});
  internal_.set_receiver([this](std::string_view message) { receive(message); });
}

WorkersApi::~WorkersApi() {
  internal_.set_receiver({});
  stop_.request_stop();
}

http::Response WorkersApi::serve(const std::string& route, const http::Request& request) {
  http::Response response = ApiForwarder::serve(route, request);
  if (response.status != 200 || !(route.ends_with("/seek") || route.ends_with("/restart"))) return response;
  if (request.parameters.contains(kAsksEachNode)) return response;
  const auto announced = scheduler_.announce_restart(request.parameters.at("key"));
  return announced ? response : http::problem(announced.error());
}

Result<http::Response> WorkersApi::call_peer(const std::string& node, const ForwardedRequest& forwarded, std::chrono::seconds timeout) {
  const auto deadline = store::kafka::Steady::now() + timeout;
  const auto keep_waiting = [&] {
    const Overview current = overview();
    const auto index = static_cast<std::size_t>(std::ranges::find(current.names, node) - current.names.begin());
    const bool alive = index < current.nodes.size() && current.nodes[index].reachable;
    return alive && connection_.check() && !forwarded.request.stop.stop_requested() && store::kafka::Steady::now() < deadline;
  };
  const std::string id = self() + "/" + to_hex(system_random().next_u128());
  std::unique_lock lock(mutex_);
  const auto slot = pending_.try_emplace(id).first;
  lock.unlock();
  const auto sent = internal_.send_to(node, call_message(kRequestTag, id, encode(forwarded)));
  lock.lock();
  while (sent && !slot->second && keep_waiting()) responded_.wait_for(lock, kResponseSlice);
  std::optional<http::Response> response = std::move(slot->second);
  pending_.erase(slot);
  SLUICE_CHECK(sent);
  if (!response) return fail(http::Errc::kNotReady, fmt::format("worker '{}' did not respond", node));
  return *std::move(response);
}

void WorkersApi::receive(std::string_view message) {
  const std::size_t newline = message.find('\n', 1);
  if (newline == std::string_view::npos) return;
  const std::string id(message.substr(1, newline - 1));
  const std::string_view body = message.substr(newline + 1);
  if (message.front() == kRequestTag) return threads_.run([this, id, copy = std::string(body)] { respond(id, copy); });
  const std::lock_guard lock(mutex_);
  if (const auto slot = pending_.find(id); slot != pending_.end()) slot->second = decode_response(as_bytes(body));
  responded_.notify_all();
}

void WorkersApi::respond(const std::string& id, const std::string& call) {
  if (stop_.stop_requested()) return;
  const auto send = [&](Bytes response) { return internal_.send_to(id.substr(0, id.find('/')), call_message(kResponseTag, id, response)); };
  // After a freeze, the caller has long given up.
  const ByteVector response = scheduler_.roster().isolated()
                                  ? encode(http::problem(Error(http::Errc::kNotReady, fmt::format("worker '{}' is reconnecting", self()))))
                                  : serve_peer(as_bytes(call), stop_.get_token());
  if (const auto sent = send(response); !sent) std::ignore = send(encode(http::problem(sent.error())));
}

ApiForwarder::Unavailable WorkersApi::unavailable(const Overview& overview, const std::string& key) const {
  if (const auto health = connection_.check(); !health) return {health.error(), std::string(health.error().message())};
  const Assignment& assignment = overview.assignments.at(key);
  std::string reason = fmt::format("connector '{}' is waiting to be assigned to a worker", key);
  if (assignment.owner) {
    reason = fmt::format("connector '{}' is {} to worker '{}', which is down or has not started it{}", key,
                         assignment.definition.pinned ? "pinned" : "assigned", overview.names[*assignment.owner],
                         assignment.definition.pinned ? "; set `node` to move it" : "");
  }
  return {Error(http::Errc::kNotReady, reason), reason};
}

std::string WorkersApi::backend_metrics(bool store_up) const {
  return fmt::format("# HELP sluice_backend_up 1 if Kafka responds.\n# TYPE sluice_backend_up gauge\nsluice_backend_up {:d}\n", store_up);
}

http::Response WorkersApi::show_workers() {
  const Overview overview = this->overview();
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
    const std::vector<std::size_t> others = assignment.definition.pinned ? std::vector<std::size_t>() : overview.others_with(key);
    for (const std::size_t i : assignment.definition.pinned ? others : overview.conflicts_with_owner(key)) {
      problems.emplace_back(fmt::format("connector '{}' has a different definition on worker '{}'", key, overview.names[i]));
    }
    if (health && assignment.definition.enabled && !(assignment.owner && overview.can_run(*assignment.owner, key)))
      problems.emplace_back(unavailable(overview, key).reason);
    for (const std::string& problem : version_problems(overview, key)) problems.emplace_back(problem);
    connectors.push_back(assignment_json(overview, key, others));
  }
  return http::json_response(json::object{{"name", connection_.config().name},
                                          {"node", self()},
                                          {"backend", "kafka"},
                                          {"quorum", health.has_value()},
                                          {"healthy", problems.empty()},
                                          {"members", members},
                                          {"connectors", connectors},
                                          {"problems", problems}});
}

}  // namespace sluice::placement::kafka
