// SPDX-License-Identifier: Apache-2.0
// POST /api/v1/reload on every node.
#include <future>

#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/placement/api_forwarder.hpp"

namespace sluice::placement {
namespace {

constexpr std::chrono::seconds kPeerReloadTimeout{50};  // the CLI waits for 60 s

boost::json::object not_reloaded(const char* status, const std::string& why) {
  return {{"status", status}, {"ok", false}, {"error", why}, {"connectors", boost::json::array()}, {"warnings", boost::json::array()}};
}

boost::json::object reload_result(const Result<http::Response>& response) {
  if (!response) return not_reloaded("failed", response.error().message() + "; it may still run its previous configuration");
  boost::json::object body = body_of(*response);
  if (response->status == 200) {
    body.erase("dry_run");
    body["status"] = "reloaded";
    body["error"] = nullptr;
    return body;
  }
  if (response->body.contains(error_info(http::Errc::kNoSuchRoute).name))
    return not_reloaded("skipped", "it runs release 0.1; run `sluice reload` there");
  return not_reloaded("failed", body["detail"].is_string() ? std::string(body["detail"].get_string()) : "its response has no message");
}

}  // namespace

Result<http::Response> ApiForwarder::reload_nodes(const std::string& route, const http::Request& request) {
  SLUICE_TRY(const auto body, http::body_object(request, {"dry_run", "local"}));
  SLUICE_TRY(const auto dry_run, http::bool_field(body, "dry_run"));
  SLUICE_TRY(const auto local, http::bool_field(body, "local"));
  if (local.value_or(false)) return serve(route, request);

  const Result<void> supported = check_peers_support("reloading other nodes");
  http::Request forwarded = request;
  forwarded.body = boost::json::serialize(body);  // the caller may have sent UTF-16
  const Overview current = overview();
  std::map<std::string, std::future<boost::json::object>> peers;
  for (std::size_t i = 0; i < current.names.size(); ++i) {
    if (current.names[i] == self_) continue;
    peers[current.names[i]] = std::async(std::launch::async, [&, i] {
      if (!supported) return not_reloaded("skipped", "run `sluice reload` there; " + supported.error().message());
      if (!current.nodes[i].reachable)
        return not_reloaded("unreachable", "a stopped node loads its files when it starts; reload a cut-off one when it is back");
      return reload_result(call_peer(current.names[i], {route, forwarded}, kPeerReloadTimeout));
    });
  }
  Result<http::Response> own = serve(route, request);
  std::map<std::string, boost::json::object> results{{self_, reload_result(own)}};
  for (auto& [name, pending] : peers) results[name] = pending.get();
  if (!own || own->status != 200) return own;  // a client of release 0.1 does not read `nodes`

  // A skipped or unreachable node is no failure, so that a script that reloads each node keeps working during an upgrade or an outage.
  bool ok = true;
  boost::json::array nodes;
  for (auto& [name, result] : results) {
    ok = ok && (result["ok"] == true || result["status"] == "skipped" || result["status"] == "unreachable");
    result["node"] = name;
    nodes.emplace_back(result);
  }
  return http::json_response(boost::json::object{{"dry_run", dry_run.value_or(false)},
                                                 {"ok", ok},
                                                 {"connectors", results[self_]["connectors"]},
                                                 {"warnings", results[self_]["warnings"]},
                                                 {"nodes", nodes}});
}

}  // namespace sluice::placement
