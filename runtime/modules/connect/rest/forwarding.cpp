// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/rest/forwarding.hpp"

#include <algorithm>
#include <atomic>
#include <memory>
#include <mutex>
#include <set>

#include <fmt/format.h>

#include "runtime/api/http/api_json.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/connect/rest/offsets.hpp"
#include "runtime/modules/connect/rest/routes.hpp"
#include "runtime/modules/connect/rest/worker_client.hpp"

namespace sluice::connect {
namespace json = boost::json;
namespace {

constexpr std::size_t kForwardingReasonBytesMax = 2000;

// Null for an empty body.
json::value parsed_connect_body(const http::Response& response) {
  return response.body.empty() ? json::value() : json::parse(response.body);
}

std::string connect_error_message(const http::Response& response) {
  return text_at(parsed_connect_body(translate_problem(response)), "/message");
}

// `body` is a connector's status, or the expanded list.
json::value with_runs_on(json::value body, std::string_view side) {
  if (!body.is_object()) return body;
  if (!text_at(body, "/connector/state").empty()) {
    body.get_object()["runs_on"] = side;
    return body;
  }
  for (auto& row : body.get_object()) {
    if (!text_at(row.value(), "/status/connector/state").empty()) row.value().at("status").as_object()["runs_on"] = side;
  }
  return body;
}

// The public methods are handlers. `local` serves the request in Sluice.
class Forwarding {
 public:
  Forwarding(Connectors& connectors, std::string url) : connectors_(connectors), worker_(std::move(url)) {}

  // Scripts wait for these routes before they post. A later outage of the worker must not fail Sluice's liveness probe.
  Reply readiness(const http::Request& request, const http::Handler& local) {
    if (!has_seen_worker_) SLUICE_CHECK(is_on_worker("", request));
    return local(request);
  }

  // Fails without the worker, because tools re-create a connector that is missing from the list.
  Reply list(const http::Request& request, const http::Handler& local) {
    http::Response own = local(request);
    if (own.status != 200) return own;
    SLUICE_TRY(const http::Response remote, worker_.forward(request));
    json::value all = with_runs_on(parsed_connect_body(own), "sluice");
    const json::value more = with_runs_on(parsed_connect_body(remote), "worker");
    if (remote.status != 200 || more.kind() != all.kind())
      return connect_error(503, fmt::format("the worker in `connect_api.worker` responded with {} and no list", remote.status));
    if (auto* rows = all.if_object()) {
      for (const auto& row : more.get_object()) rows->emplace(row.key(), row.value());
      return connect_json(all);
    }
    const auto name_of = [](const json::value& item) { return text_at(item, item.is_object() ? "/class" : ""); };
    for (const json::value& item : more.get_array()) {
      if (std::ranges::count(all.get_array(), name_of(item), name_of) == 0) all.get_array().push_back(item);
    }
    return connect_json(all);
  }

  Reply create(const http::Request& request, const http::Handler& local) {
    SLUICE_TRY(const json::object body, request_object(request));
    SLUICE_TRY(Properties config, request.method == "POST" ? posted_config(body) : named_config(body, request.parameters.at("connector")));
    const std::string name = config.at("name");
    SLUICE_TRY(auto own, connectors_.find(name));
    if (own) return local(request);
    const auto claim = claim_name(name);
    if (!claim) return connect_error(409, "another request is creating or changing this connector; retry");
    SLUICE_TRY(own, connectors_.find(name));
    if (own) return local(request);
    SLUICE_TRY(const bool exists, is_on_worker(name, request));
    if (exists) return request.method == "POST" ? worker_.forward(request) : forward_unmasked(name, request);
    SLUICE_CHECK(restore_config(config, {}));
    http::Response response = local(request);
    SLUICE_TRY(const bool needs_worker, response.status == 400 ? connectors_.needs_worker(config) : false);
    if (!needs_worker) return response;
    const std::string reason = connect_error_message(response);
    if (!has_admin_key(request)) return connect_error(400, fmt::format("{}\nNot forwarded: {}.", reason, kForwardingNeedsKey));
    if (request.method != "POST" || initial_state(body) != TargetState::kStopped) SLUICE_CHECK(check_no_offsets(name, reason));
    SLUICE_TRY(response, worker_.forward(request));
    if (response.status >= 400) {
      return connect_error(response.status, fmt::format("{}\nThat is the worker's response. Sluice cannot run the connector either: {}",
                                                        connect_error_message(response), reason));
    }
    const std::size_t first = reason.find('\n') + 1;  // the first and the last line are Connect's fixed wording
    logging::Logger().info("created connector '{}' on the Connect worker: {}", clean_text(name, kNameInProblemBytesMax),
                           clean_text(reason.substr(first, reason.rfind('\n') - first), kForwardingReasonBytesMax));
    return response;
  }

  Reply on_connector(const http::Request& request, const http::Handler& local) {
    const std::string& name = request.parameters.at("connector");
    SLUICE_TRY(const auto own, connectors_.find(name));
    SLUICE_TRY(const bool is_remote, own ? false : is_on_worker(name, request));
    const std::string& action = request.segments.back();
    if (is_remote && request.method == "PATCH" && action == "config") return forward_unmasked(name, request);
    SLUICE_TRY(http::Response response, is_remote ? worker_.forward(request) : local(request));
    if (response.status != 200 || action != "status") return response;
    return connect_json(with_runs_on(parsed_connect_body(response), is_remote ? "worker" : "sluice"));
  }

  Reply plugin_config(const http::Request& request, const http::Handler& local) {
    return find_class(request.parameters.at("plugin")) != nullptr ? local(request) : worker_.forward(request);
  }

  // The side that would get the configuration validates it.
  Reply validate(const http::Request& request, const http::Handler& local) {
    SLUICE_TRY(const json::object body, request_object(request));
    SLUICE_TRY(Properties config, config_from(body));
    config.try_emplace("connector.class", request.parameters.at("plugin"));
    const std::string name = config["name"];
    SLUICE_TRY(const auto own, connectors_.find(name));
    if (own) return local(request);
    SLUICE_TRY(const bool exists, is_on_worker(name, request));
    if (exists) return forward_unmasked(name, request);
    const bool needs_worker = has_admin_key(request) && connectors_.needs_worker(config).value_or(false);
    return needs_worker ? worker_.forward(request) : local(request);
  }

 private:
  // Keeps two requests to this node from creating one name on both sides. Null if the name is claimed. `name` outlives the claim.
  std::shared_ptr<const std::string> claim_name(const std::string& name) {
    if (const std::scoped_lock lock(claims_mutex_); !claimed_names_.insert(name).second) return nullptr;
    const auto release = [this](const std::string* claimed) {
      const std::scoped_lock lock(claims_mutex_);
      claimed_names_.erase(*claimed);
    };
    return {&name, release};
  }

  Result<void> check_no_offsets(const std::string& name, std::string_view reason) const {
    const std::string key = connector_key(name);
    SLUICE_TRY(const bool has_offsets, has_stored_offsets(connectors_, key));
    if (!has_offsets) return {};
    return bad_connect_request(fmt::format(
        "{}\nNot forwarded: Sluice has offsets for this name, and the worker would start from the beginning. To keep them, POST "
        "the connector with `initial_state` STOPPED and PATCH its offsets. To start over, run `sluice connector purge {} --yes`.",
        reason, key));
  }

  Result<bool> is_on_worker(const std::string& name, const http::Request& request) {
    SLUICE_TRY(const json::value names, worker_.get({"connectors"}, json::kind::array, request.stop));
    has_seen_worker_ = true;
    return std::ranges::count(names.get_array(), json::value(name)) > 0;
  }

  // The body is a map in which masks stand for the secrets that the worker has for this connector.
  Reply forward_unmasked(const std::string& name, http::Request request) const {
    SLUICE_TRY(json::object body, request_object(request));
    SLUICE_TRY(Properties config, config_from(body));
    SLUICE_TRY(const json::value current, worker_.get({"connectors", name, "config"}, json::kind::object, request.stop));
    SLUICE_TRY(const Properties stored, config_from(current.get_object()));
    SLUICE_CHECK(restore_config(config, stored));
    for (const auto& [key, value] : config) body[key] = value;
    request.body = json::serialize(body);
    return worker_.forward(request);
  }

  Connectors& connectors_;
  const WorkerClient worker_;
  std::mutex claims_mutex_;
  std::set<std::string> claimed_names_;
  std::atomic<bool> has_seen_worker_ = false;
};

auto forwarding_handler(const http::Route& route) {
  const std::string& pattern = route.pattern;
  if (!pattern.starts_with("/connector")) return &Forwarding::readiness;
  if (!pattern.contains('{')) return route.method == "GET" ? &Forwarding::list : &Forwarding::create;
  if (pattern.contains("{plugin}")) return route.method == "GET" ? &Forwarding::plugin_config : &Forwarding::validate;
  return route.method == "PUT" && pattern.ends_with("/config") ? &Forwarding::create : &Forwarding::on_connector;
}

}  // namespace

void add_forwarding(http::Router& router, Connectors& connectors, std::string url) {
  const auto forwarding = std::make_shared<Forwarding>(connectors, std::move(url));
  router.for_each_route([&](http::Route& route) {
    const auto handler = [forwarding, handle = forwarding_handler(route), local = route.handler](const http::Request& request) {
      return std::invoke(handle, *forwarding, request, local);
    };
    route.handler = http::answer_with(handler);
  });
}

}  // namespace sluice::connect
