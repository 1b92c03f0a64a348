// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/rest/routes.hpp"

#include <algorithm>
#include <cctype>
#include <memory>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/client.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/base/text.hpp"
#include "runtime/definitions/errc.hpp"
#include "runtime/modules/connect/rest/messages.hpp"
#include "runtime/modules/connect/rest/offsets.hpp"
#include "runtime/modules/connect/rest/plugins.hpp"
#include "runtime/modules/connect/rest/status.hpp"

namespace sluice::connect {
namespace json = boost::json;
namespace {

// Clients choose features by this version of Kafka.
constexpr std::string_view kConnectVersion = "4.1.0-sluice";
// Connect words a missing connector differently on each route.
constexpr std::string_view kNotFoundText = "Connector {} not found";
constexpr std::string_view kUnknownText = "Unknown connector {}";
constexpr std::string_view kUnknownColonText = "Unknown connector: {}";
constexpr std::string_view kRepeatedTransactionText =
    " Sluice ignores `event` and `row` and starts at the beginning of the transaction, so the last transaction can repeat.";

http::Response no_content(unsigned status) {
  return {.status = status, .content_type = ""};
}

bool equals_lowered(std::string_view text, std::string_view lower) {
  return std::ranges::equal(text, lower, {}, [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
}

bool query_flag(const http::Request& request, const std::string& name) {
  return request.query.contains(name) && equals_lowered(request.query.at(name), "true");
}

json::object task_id_json(const StoredConnector& connector) {
  return {{"connector", connector.submitted.name}, {"task", 0}};
}

json::object connector_info_json(const StoredConnector& connector) {
  json::array tasks;
  if (connector.version != 0 && !connector.is_stopped()) tasks.emplace_back(task_id_json(connector));
  return {{"name", connector.submitted.name},
          {"config", masked_config(connector.submitted.config)},
          {"tasks", std::move(tasks)},
          {"type", connector.submitted.is_source ? "source" : "sink"}};
}

http::Response created_response(const StoredConnector& connector) {
  http::Response response = connect_json(connector_info_json(connector), 201);
  response.headers.emplace_back("Location", "/connectors/" + http::encode_component(connector.submitted.name));
  return response;
}

// Some sinks store offsets in their destination, and a change source has a slot on its server.
http::Response offsets_changed(std::string_view done, std::string_view remark = "") {
  json::object body;
  body["message"] = fmt::format(
      "The Connect framework-managed offsets for this connector have been {0} successfully. However, if this connector manages offsets "
      "externally, they will need to be manually {0} in the system that the connector uses.{1}",
      done, remark);
  return connect_json(body);
}

class ConnectRoutes {
 public:
  ConnectRoutes(Connectors& connectors, WorkerInfo worker) : connectors_(connectors), worker_(std::move(worker)) {}

  [[nodiscard]] bool is_started() const { return worker_.is_started(); }

  Reply root(const http::Request& /*request*/) {
    return connect_json(json::object{{"version", kConnectVersion}, {"commit", worker_.version}, {"kafka_cluster_id", worker_.cluster_id}});
  }

  Reply health(const http::Request& request) {
    const auto respond = [](unsigned status, const char* state, const char* message) {
      return connect_json(json::object{{"status", state}, {"message", message}}, status);
    };
    if (!is_started()) return respond(503, "starting", "Worker is still starting up.");
    if (!connectors_.control().call("GET", {"ready"}, request.stop).ok())
      return respond(500, "unhealthy", "The node has no quorum, or is catching up.");
    return respond(200, "healthy", "Worker has completed startup and is ready to handle requests.");
  }

  Reply list(const http::Request& request) {
    SLUICE_TRY(const auto all, connectors_.list());
    if (request.query.contains("expand")) return expand(all, request);
    json::array names;
    for (const StoredConnector& connector : all) names.emplace_back(connector.submitted.name);
    return connect_json(names);
  }

  Reply create(const http::Request& request) {
    SLUICE_TRY(const json::object body, request_object(request));
    SLUICE_TRY(const TargetState state, initial_state(body));
    SLUICE_TRY(Properties config, posted_config(body));
    const std::string name = config.at("name");
    const auto lock = connectors_.lock();
    SLUICE_TRY(const auto existing, connectors_.find(name));
    if (existing) return connect_error(409, fmt::format("Connector {} already exists", name));
    SLUICE_TRY(const StoredConnector created, connectors_.create(std::move(config), state, request.stop));
    return created_response(created);
  }

  Reply info(const http::Request& request) {
    SLUICE_TRY(const StoredConnector connector, require(request, kNotFoundText));
    return connect_json(connector_info_json(connector));
  }

  Reply remove(const http::Request& request) {
    const auto lock = connectors_.lock();
    SLUICE_TRY(const StoredConnector connector, require(request, kNotFoundText));
    SLUICE_CHECK(connectors_.remove(connector));
    return no_content(204);
  }

  Reply config(const http::Request& request) {
    SLUICE_TRY(const StoredConnector connector, require(request, kNotFoundText));
    return connect_json(masked_config(connector.submitted.config));
  }

  Reply put_config(const http::Request& request) {
    const std::string& name = request.parameters.at("connector");
    SLUICE_TRY(const json::object body, request_object(request));
    SLUICE_TRY(Properties config, named_config(body, name));
    const auto lock = connectors_.lock();
    SLUICE_TRY(auto existing, connectors_.find(name));
    if (existing) return update(*std::move(existing), std::move(config));
    SLUICE_TRY(const StoredConnector created, connectors_.create(std::move(config), TargetState::kRunning, request.stop));
    return created_response(created);
  }

  Reply patch_config(const http::Request& request) {
    SLUICE_TRY(const json::object patch, request_object(request));
    const auto lock = connectors_.lock();
    SLUICE_TRY(StoredConnector connector, require(request, kNotFoundText));
    json::object merged = json::value_from(connector.submitted.config).as_object();
    for (const auto& member : patch) merged[member.key()] = member.value();  // a null removes the key
    SLUICE_TRY(Properties config, named_config(merged, connector.submitted.name));
    return update(std::move(connector), std::move(config));
  }

  Reply status(const http::Request& request) {
    SLUICE_TRY(const StoredConnector connector, require(request, "No status found for connector {}"));
    return connect_json(connector_status_json(connector, state_of(connector, request)));
  }

  Reply tasks(const http::Request& request) {
    SLUICE_TRY(const StoredConnector connector, require(request, kNotFoundText));
    json::array tasks;
    if (!connector.is_stopped())
      tasks.push_back(json::object{{"id", task_id_json(connector)}, {"config", masked_config(connector.submitted.config)}});
    return connect_json(tasks);
  }

  Reply task_status(const http::Request& request) {
    SLUICE_TRY(const auto connector, connectors_.find(request.parameters.at("connector")));
    if (!connector || !has_task(*connector, request)) return connect_error(404, "No status found for task " + task_name(request));
    return connect_json(task_status_json(state_of(*connector, request)));
  }

  Reply restart_task(const http::Request& request) {
    SLUICE_TRY(const StoredConnector connector, require(request, kUnknownColonText));
    if (!has_task(connector, request)) return connect_error(404, "Unknown task: " + task_name(request));
    SLUICE_CHECK(connectors_.restart(connector, request.stop));
    return no_content(204);
  }

  Reply restart(const http::Request& request) {
    SLUICE_TRY(const StoredConnector connector, require(request, kUnknownColonText));
    const bool only_failed = query_flag(request, "onlyFailed");
    ConnectState state = state_of(connector, request);
    if (!connector.is_stopped() && (!only_failed || state.state == kFailedState)) {
      SLUICE_CHECK(connectors_.restart(connector, request.stop));
      state = {.state = "RESTARTING", .worker_id = state.worker_id};
    }
    if (!only_failed && !query_flag(request, "includeTasks")) return no_content(204);
    return connect_json(connector_status_json(connector, state), 202);
  }

  template <TargetState kState>
  Reply set_state(const http::Request& request) {
    const auto lock = connectors_.lock();
    SLUICE_TRY(StoredConnector connector, require(request, kUnknownText));
    SLUICE_CHECK(connectors_.set_state(std::move(connector), kState, request.stop));
    return no_content(kState == TargetState::kStopped ? 204 : 202);
  }

  // As in Connect, an unknown connector has no topics.
  Reply topics(const http::Request& request) {
    const std::string name = clean_text(request.parameters.at("connector"), http::kBodyBytesMaxDefault);
    SLUICE_TRY(const auto connector, connectors_.find(name));
    SLUICE_TRY(const TopicProgress progress, connector ? topic_progress(connectors_, *connector, request.stop) : TopicProgress());
    json::array names;
    for (const auto& [topic, count] : progress) {
      const TopicProgress& before = connector->submitted.topics_at_reset;
      if (!before.contains(topic) || before.at(topic) != count) names.emplace_back(topic);
    }
    json::object out;
    out[name].emplace_object()["topics"] = std::move(names);
    return connect_json(out);
  }

  Reply reset_topics(const http::Request& request) {
    const auto lock = connectors_.lock();
    SLUICE_TRY(auto connector, connectors_.find(request.parameters.at("connector")));
    if (!connector) return no_content(202);
    SLUICE_TRY(connector->submitted.topics_at_reset, topic_progress(connectors_, *connector, request.stop));
    SLUICE_CHECK(connectors_.save(*connector));
    return no_content(202);
  }

  Reply offsets(const http::Request& request) {
    SLUICE_TRY(const StoredConnector connector, require(request, kNotFoundText));
    SLUICE_TRY(auto offsets, read_offsets(connectors_, connector));
    if (!offsets) {
      return connect_error(
          501, fmt::format("This source stores its position in Sluice's own format; run `sluice state show {}`", connector.key));
    }
    json::object out;
    out["offsets"] = *std::move(offsets);
    return connect_json(out);
  }

  Reply patch_offsets(const http::Request& request) {
    SLUICE_TRY(json::object body, request_object(request, /*numbers_as_text=*/false));
    const json::array* offsets = body["offsets"].if_array();
    if (offsets == nullptr || offsets->empty())
      return bad_connect_request("Partitions / offsets need to be provided for an alter offsets request");
    const auto lock = connectors_.lock();
    SLUICE_TRY(StoredConnector connector, require(request, kNotFoundText));
    const bool is_source = connector.submitted.is_source;
    SLUICE_CHECK(alter_offsets(connectors_, std::move(connector), *offsets, request.stop));
    const bool has_position = is_source && !text_at(offsets->front(), "/offset/file").empty();
    return offsets_changed("altered", has_position ? kRepeatedTransactionText : "");
  }

  Reply delete_offsets(const http::Request& request) {
    const auto lock = connectors_.lock();
    SLUICE_TRY(StoredConnector connector, require(request, kNotFoundText));
    SLUICE_CHECK(reset_offsets(connectors_, std::move(connector), request.stop));
    return offsets_changed("reset");
  }

  Reply plugins(const http::Request& /*request*/) { return connect_json(plugin_list_json(worker_.version)); }

  Reply plugin_config(const http::Request& request) {
    const std::string name = clean_text(request.parameters.at("plugin"), kNameInProblemBytesMax);
    const ConnectorClass* type = find_class(name);
    return type == nullptr ? connect_error(404, fmt::format("Unknown plugin {}.", name)) : connect_json(plugin_config_json(*type));
  }

  Reply validate(const http::Request& request) {
    const std::string name = clean_text(request.parameters.at("plugin"), kNameInProblemBytesMax);
    SLUICE_TRY(const json::object body, request_object(request));
    SLUICE_TRY(Properties config, config_from(body));
    const ConnectorClass* type = find_class(name);
    const std::string& included = config.try_emplace("connector.class", name).first->second;
    if (find_class(included) != type) {
      return bad_connect_request(
          fmt::format("Included connector type {} does not match request type {}", clean_text(included, kNameInProblemBytesMax), name));
    }
    if (type == nullptr) return bad_connect_request(translate(config).refusals());
    SLUICE_TRY(const auto results, connectors_.validate(config));
    return connect_json(validation_json(*type, config, results));
  }

 private:
  Result<StoredConnector> require(const http::Request& request, std::string_view missing_text) {
    const std::string& name = request.parameters.at("connector");
    SLUICE_TRY(auto connector, connectors_.find(name));
    if (!connector)
      return fail(definitions::Errc::kNotFound, fmt::format(fmt::runtime(missing_text), clean_text(name, kNameInProblemBytesMax)));
    return *std::move(connector);
  }

  static bool has_task(const StoredConnector& connector, const http::Request& request) {
    return request.parameters.at("task") == "0" && !connector.is_stopped();
  }

  static std::string task_name(const http::Request& request) {
    return clean_text(request.parameters.at("connector") + "-" + request.parameters.at("task"), kNameInProblemBytesMax);
  }

  ConnectState state_of(const StoredConnector& connector, const http::Request& request) {
    const ControlReply reply = connectors_.control().on_connector(connector.key, "", request.stop);
    return connect_state(connector, reply.ok() ? json::value(reply.body) : json::value(), worker_.address());
  }

  Reply update(StoredConnector connector, Properties config) {
    SLUICE_CHECK(connectors_.update(connector, std::move(config)));
    return connect_json(connector_info_json(connector));
  }

  Reply expand(const std::vector<StoredConnector>& all, const http::Request& request) {
    const std::string wanted = "," + request.query.at("expand") + ",";
    json::object reported;
    if (wanted.contains(",status,")) {
      const ControlReply reply = connectors_.control().call("GET", {"api", "v1", "connectors"}, request.stop);
      if (!reply.ok()) return reply.failure();
      for (const json::value& row : reply.body.at("connectors").as_array()) reported[text_at(row, "/key")] = row;
    }
    json::object out;
    for (const StoredConnector& connector : all) {
      json::object& row = out[connector.submitted.name].emplace_object();
      if (wanted.contains(",status,"))
        row["status"] = connector_status_json(connector, connect_state(connector, reported[connector.key], worker_.address()));
      if (wanted.contains(",info,")) row["info"] = connector_info_json(connector);
    }
    return connect_json(out);
  }

  Connectors& connectors_;
  const WorkerInfo worker_;
};

}  // namespace

Result<TargetState> initial_state(const json::object& body) {
  const json::value* given = body.if_contains("initial_state");
  if (given == nullptr || given->is_null()) return TargetState::kRunning;
  const std::string state = text_at(*given, "");
  if (equals_lowered(state, "running")) return TargetState::kRunning;
  if (equals_lowered(state, "paused")) return TargetState::kPaused;
  if (equals_lowered(state, "stopped")) return TargetState::kStopped;
  return bad_connect_request("`initial_state` must be RUNNING, PAUSED or STOPPED");
}

http::Router make_router(Connectors& connectors, WorkerInfo worker) {
  const auto routes = std::make_shared<ConnectRoutes>(connectors, std::move(worker));
  http::Router router;
  const auto add = [&](const char* method, const std::string& pattern, Reply (ConnectRoutes::*handle)(const http::Request&)) {
    const auto handler = [routes, handle, needs_start = pattern.starts_with("/connector")](const http::Request& request) -> Reply {
      if (needs_start && !routes->is_started()) return fail(http::Errc::kNotReady, "Worker is still starting up.");
      return std::invoke(handle, *routes, request);
    };
    router.add({.method = method, .pattern = pattern, .handler = http::answer_with(handler), .body_bytes_max = kConfigBytesMax});
  };
  const std::string one = "/connectors/{connector}";
  add("GET", "/", &ConnectRoutes::root);
  add("GET", "/health", &ConnectRoutes::health);
  add("GET", "/connectors", &ConnectRoutes::list);
  add("POST", "/connectors", &ConnectRoutes::create);
  add("GET", one, &ConnectRoutes::info);
  add("DELETE", one, &ConnectRoutes::remove);
  add("GET", one + "/config", &ConnectRoutes::config);
  add("PUT", one + "/config", &ConnectRoutes::put_config);
  add("PATCH", one + "/config", &ConnectRoutes::patch_config);
  add("GET", one + "/status", &ConnectRoutes::status);
  add("GET", one + "/tasks", &ConnectRoutes::tasks);
  add("GET", one + "/tasks/{task}/status", &ConnectRoutes::task_status);
  add("POST", one + "/tasks/{task}/restart", &ConnectRoutes::restart_task);
  add("POST", one + "/restart", &ConnectRoutes::restart);
  add("PUT", one + "/pause", &ConnectRoutes::set_state<TargetState::kPaused>);
  add("PUT", one + "/resume", &ConnectRoutes::set_state<TargetState::kRunning>);
  add("PUT", one + "/stop", &ConnectRoutes::set_state<TargetState::kStopped>);
  add("GET", one + "/topics", &ConnectRoutes::topics);
  add("PUT", one + "/topics/reset", &ConnectRoutes::reset_topics);
  add("GET", one + "/offsets", &ConnectRoutes::offsets);
  add("PATCH", one + "/offsets", &ConnectRoutes::patch_offsets);
  add("DELETE", one + "/offsets", &ConnectRoutes::delete_offsets);
  add("GET", "/connector-plugins", &ConnectRoutes::plugins);
  add("GET", "/connector-plugins/{plugin}/config", &ConnectRoutes::plugin_config);
  add("PUT", "/connector-plugins/{plugin}/config/validate", &ConnectRoutes::validate);
  return router;
}

http::Response translate_problem(http::Response response) {
  if (response.content_type != http::kProblemJson) return response;
  http::Response out = connect_error(response.status, text_at(json::parse(response.body), "/detail"));
  out.headers = std::move(response.headers);
  // Some clients send their Basic login only after this challenge.
  if (out.status == 401) out.headers = {{"WWW-Authenticate", "Basic realm=\"sluice\""}};
  return out;
}

}  // namespace sluice::connect
