// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/api.hpp"

#include <utility>
#include <vector>

#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/console_routes.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/status_json.hpp"
#include "runtime/api/metrics/exposition.hpp"
#include "runtime/api/metrics/process_metrics.hpp"

namespace sluice::http {

namespace json = boost::json;

namespace {

Result<Response> ready_of_all(Api& api) {
  json::object out;
  const bool stopping = api.stopping;
  const bool ready = api.started && !stopping;
  out["ready"] = ready;
  if (stopping) out["reason"] = "the daemon is shutting down";
  json::array connectors;
  for (const auto& status : api.supervisor.glance()) {
    json::object row;
    row["key"] = status.key;
    row["state"] = pipeline::to_string(status.state);
    row["ready"] = is_ready(status);
    connectors.push_back(std::move(row));
  }
  out["connectors"] = std::move(connectors);
  return json_response(out, ready ? 200 : 503);
}

Result<Response> ready_of_one(Api& api, const Request& request) {
  SLUICE_CHECK(check_started(api));
  SLUICE_TRY(const auto status, api.supervisor.status(request.parameters.at("key")));
  json::object out;
  out["key"] = status.key;
  out["state"] = pipeline::to_string(status.state);
  out["ready"] = is_ready(status);
  return json_response(out, is_ready(status) ? 200 : 503);
}

Result<Response> metrics_text(Api& api) {
  auto topics = api.store.topics.list_topics();
  // A cluster member that cannot read the catalog still reports its connectors and its disk.
  if (!topics && !topics.error().code().starts_with("node.")) return fail(std::move(topics).error());
  metrics::Snapshot snapshot{.version = api.version,
                             .connectors = api.supervisor.list(),
                             .topics = std::move(topics).value_or(std::vector<client::TopicInfo>{}),
                             .log_warnings = api.store.monitor.log_warnings(),
                             .storage = api.store.monitor.storage_room()};
  return Response{.content_type = std::string(metrics::kContentType),
                  .body = metrics::expose(snapshot) + metrics::expose_process() + config_metrics(api)};
}

}  // namespace

void add_health_routes(Router& router, Api& api) {
  add_version_routes(router, api.version);
  add_console_routes(router);
  router.add({.method = "GET", .pattern = "/ready", .handler = answer_with([&api](const Request&) { return ready_of_all(api); })});
  router.add(
      {.method = "GET", .pattern = "/ready/{key}", .handler = answer_with([&api](const Request& r) { return ready_of_one(api, r); })});
  router.add({.method = "GET", .pattern = "/metrics", .handler = answer_with([&api](const Request&) { return metrics_text(api); })});
}

Result<void> check_started(const Api& api) {
  if (api.started) return {};
  return fail(Errc::kNotReady, "the connectors have not been started yet");
}

Handler once_started(Api& api, ApiHandler handle) {
  return answer_with([&api, handle](const Request& request) -> Result<Response> {
    SLUICE_CHECK(check_started(api));
    return handle(api, request);
  });
}

Router make_router(Api& api, const std::vector<std::string>& allowed_hosts) {
  Router router;
  router.allow_hosts(allowed_hosts);
  add_health_routes(router, api);
  add_problem_routes(router, api);
  add_topic_routes(router, api);
  add_record_routes(router, api);
  add_search_route(router, api);
  add_connector_routes(router, api);
  add_action_routes(router, api);
  add_definition_routes(router, api);
  add_authoring_routes(router, api);
  add_job_routes(router, api);
  add_reload_routes(router, api);
  add_dead_letter_routes(router, api);
  return router;
}

}  // namespace sluice::http
