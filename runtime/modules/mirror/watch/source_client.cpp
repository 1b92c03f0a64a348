// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/watch/source_client.hpp"

#include <algorithm>
#include <utility>

#include "runtime/api/http/api.hpp"
#include "runtime/changes/json_fields.hpp"
#include "runtime/config/kafka_topics.hpp"
#include "runtime/placement/api_forwarder.hpp"

namespace sluice::app {

namespace json = boost::json;

SourceClient::SourceClient(http::Router& router, std::stop_token stop) : stop_(std::move(stop)) {
  router.for_each_route([this](const http::Route& route) { handlers_[route.method + " " + route.pattern] = route.handler; });
}

http::Response SourceClient::call(const std::string& route, std::map<std::string, std::string> parameters, std::string body) const {
  http::Request request;
  request.method = route.substr(0, route.find(' '));
  request.parameters = std::move(parameters);
  request.body = std::move(body);
  request.stop = stop_;
  request.role = http::Role::kAdmin;
  try {
    if (stop_.stop_requested()) return http::problem(Error(Errc::kShuttingDown, "the daemon is shutting down"));
    return handlers_.at(route)(request);
  } catch (const std::exception& error) {
    return http::problem(Error(Errc::kInternal, error.what()));
  }
}

http::Response SourceClient::act(const std::string& key, const char* action, std::string arguments) const {
  return call("POST " + std::string(http::kRunActionRoute), {{"key", key}, {"name", action}}, std::move(arguments));
}

std::optional<std::vector<std::string>> SourceClient::sources_of(const std::vector<config::StreamConfig>& streams) const {
  const http::Response response = call("GET /api/v1/connectors", {});
  if (response.status != 200) return std::nullopt;
  const auto is_in_streams = [&](const json::value& topic) {
    const std::string name = changes::text_of(topic);
    return std::ranges::any_of(streams, [&](const config::StreamConfig& stream) {
      if (stream.name.stream != config::kRegexStream) return name.starts_with(stream.name.stream + '/');
      const auto parsed = client::parse_topic_name(name);
      return parsed && config::matches_kafka_regex(stream.name.topic, *parsed);
    });
  };
  const json::value body = changes::parse_or_null(response.body);
  std::vector<std::string> keys;
  for (const json::value& row : changes::items_of(body, "connectors")) {
    if (changes::text_of(row, "type") == "source" && std::ranges::any_of(changes::items_of(row, "topics"), is_in_streams))
      keys.push_back(changes::text_of(row, "key"));
  }
  return keys;
}

std::optional<config::ConnectorConfig> SourceClient::definition(const std::string& key) const {
  const json::value body =
      changes::parse_or_null(call("GET /api/v1/definitions/{key}", {{"key", key}, {placement::ApiForwarder::kAsksOwner, "true"}}).body);
  const json::value& definition = changes::field_of(body, "definition");
  const auto streams = changes::items_of(definition, "streams");
  if (streams.empty()) return std::nullopt;
  config::ConnectorConfig source;
  source.key = key;
  source.streams.emplace_back().name =
      config::from_kafka_name(changes::text_of(streams.front(), "kafka_topic"))
          .value_or(client::TopicName{changes::text_of(streams.front(), "stream"), changes::text_of(streams.front(), "topic")});
  source.plugin_config_json = json::serialize(changes::field_of(definition, "plugin_config"));
  source.transforms_json = json::serialize(definition);
  return source;
}

std::optional<SourceClient::Status> SourceClient::status(const std::string& key) const {
  const json::value body = changes::parse_or_null(call("GET /api/v1/connectors/{key}", {{"key", key}}).body);
  Status status{.since = changes::text_of(body, "since")};
  for (const json::value& row : changes::items_of(body, "tables"))
    status.tables[changes::text_of(row, "name")] = changes::text_of(row, "state");
  if (changes::text_of(body, "state") != "running" || status.tables.empty()) return std::nullopt;
  return status;
}

std::optional<std::vector<plugin::Condition>> SourceClient::conditions(const std::string& key, std::string_view code) const {
  const json::value body = changes::parse_or_null(call("GET /api/v1/connectors/{key}", {{"key", key}}).body);
  if (changes::text_of(body, "state") != "running") return std::nullopt;
  std::vector<plugin::Condition> found;
  for (const json::value& row : changes::items_of(body, "conditions")) {
    if (changes::text_of(row, "code") != code) continue;
    found.push_back({.code = std::string(code),
                     .subject = changes::text_of(row, "subject"),
                     .text = changes::text_of(row, "text"),
                     .hint = changes::text_of(row, "hint")});
  }
  return found;
}

std::optional<changes::TableProbe::Position> SourceClient::position(const std::string& key) const {
  const http::Response response = act(key, "position");
  if (response.status != 200 && response.status != 404) return std::nullopt;
  const json::value body = changes::parse_or_null(response.body);
  const auto number = [&](std::string_view name) {
    boost::system::error_code absent;
    return changes::field_of(body, name).to_number<std::uint64_t>(absent);
  };
  return changes::TableProbe::Position{.current = number("current"), .stored = number("stored")};
}

std::optional<std::map<std::string, std::string>> SourceClient::topics(const config::ConnectorConfig& source) const {
  const http::Response response = act(source.key, "tables");
  if (response.status != 200 && response.status != 404) return std::nullopt;
  const client::TopicName& own = source.streams.front().name;
  const json::value body = changes::parse_or_null(response.body);
  std::map<std::string, std::string> topics;
  for (const json::value& row : changes::items_of(body, "tables")) {
    const std::string topic = changes::text_of(row, "topic");
    topics[changes::qualified_name(changes::text_of(row, "schema"), changes::text_of(row, "name"))] =
        own.stream + '/' + (topic.empty() ? own.topic : topic);
  }
  return topics;
}

std::optional<std::string> SourceClient::request_snapshot(const std::string& key, const std::string& table) const {
  const http::Response response = act(key, "snapshot", json::serialize(json::object{{"table", table}}));
  if (response.status == 200) return std::nullopt;
  return changes::text_of(changes::parse_or_null(response.body), "detail");
}

}  // namespace sluice::app
