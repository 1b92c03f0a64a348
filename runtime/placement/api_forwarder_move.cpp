// SPDX-License-Identifier: Apache-2.0
// POST /api/v1/connectors/{key}/move. The receiving node asks the owner to move the connector, and waits until the target has it.
#include <condition_variable>
#include <mutex>

#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"
#include "runtime/placement/api_forwarder.hpp"
#include "runtime/placement/rebalancer.hpp"

namespace sluice::placement {
namespace {

constexpr const char* kHandOverRoute = "hand over";
constexpr std::chrono::minutes kHandOverTimeout{10};  // a dead owner ends the wait sooner
constexpr std::chrono::seconds kArrivalTimeout{15};
constexpr std::chrono::milliseconds kArrivalPollInterval{50};

}  // namespace

void ApiForwarder::add_move_routes(http::Router& router) {
  add_peer_route(kHandOverRoute, http::answer_with([this](const http::Request& request) -> Result<http::Response> {
                   SLUICE_CHECK(move_from_here(request.parameters.at("key"), request.parameters.at("node")));
                   return http::json_response(boost::json::object());
                 }));
  const http::Handler move = http::answer_with([this](const http::Request& request) { return move_connector(request); });
  router.add({.method = "POST", .pattern = "/api/v1/connectors/{key}/move", .handler = move, .waits = true});
}

Result<http::Response> ApiForwarder::move_connector(const http::Request& request) {
  SLUICE_TRY(const auto body, http::body_object(request, {"node"}));
  SLUICE_TRY(const auto node, http::string_field(body, "node"));
  if (!node) return fail(http::Errc::kBadRequest, "'node' is required");
  SLUICE_CHECK(check_peers_support("moving a connector"));
  if (!is_connected()) return fail(http::Errc::kNotReady, fmt::format("'{}' is cut off and cannot move connectors", self_));
  const std::string& key = request.parameters.at("key");
  const Overview before = overview();
  SLUICE_CHECK(check_move(before, key, *node));
  const std::string& owner = before.names[*before.assignments.at(key).owner];

  http::Request forwarded = request;
  forwarded.parameters["node"] = *node;
  forwarded.body.clear();
  SLUICE_TRY(http::Response handed, call(owner, kHandOverRoute, forwarded, kHandOverTimeout));
  if (handed.status != 200 && handed.body.contains(error_info(http::Errc::kNoSuchRoute).name))
    return fail(pipeline::Errc::kNotMovable,
                fmt::format("connector '{}' cannot leave '{}', which runs release 0.1; upgrade it", key, owner));
  if (handed.status != 200) return handed;

  const auto deadline = std::chrono::steady_clock::now() + kArrivalTimeout;
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any timer;
  while (!request.stop.stop_requested() && std::chrono::steady_clock::now() < deadline) {
    if (const Overview current = overview(); current.assignments.contains(key) && current.is_owner(*node, key)) {
      const auto status = call(*node, "GET /api/v1/connectors/{key}", forwarded, kArrivalTimeout);
      if (boost::json::object row = status ? body_of(*status) : boost::json::object(); row.contains("state"))
        return http::json_response(boost::json::object{{"key", key}, {"node", *node}, {"previous_node", owner}, {"state", row["state"]}});
    }
    timer.wait_for(lock, request.stop, kArrivalPollInterval, [] { return false; });
  }
  return fail(Errc::kTimeout,
              fmt::format("connector '{}' has left '{}', but '{}' has not started it; run `sluice why {}`", key, owner, *node, key));
}

}  // namespace sluice::placement
