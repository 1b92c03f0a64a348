// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/ends/end_reader.hpp"

#include <algorithm>
#include <utility>

#include <boost/json.hpp>

#include "runtime/changes/json_fields.hpp"
#include "runtime/config/cluster_rules.hpp"
#include "runtime/config/jobs/declaration.hpp"
#include "runtime/config/transform_config.hpp"
#include "runtime/config/tree_json.hpp"

namespace sluice::app {
namespace {

// Returns an empty glob if the source writes only its own topics.
std::string declared_routes(const config::JobDeclaration& declaration, const boost::json::value& settings) {
  const bool has_one_topic = std::ranges::any_of(declaration.offers, [&](const auto& offer) {
    return offer.second.has_one_topic && config::has_settings(settings.get_object(), config::object_at(offer.second.file, "plugin_config"));
  });
  if (has_one_topic || declaration.topics.empty()) return "";
  // Debezium's names may omit the prefix, and a source replaces the characters that a topic's name cannot have.
  const std::string prefix = changes::text_of(settings, "topic_prefix");
  const bool is_literal = declaration.produces == config::RecordKind::kChanges && changes::text_of(settings, "envelope") != "debezium" &&
                          client::parse_topic_name("stream/" + prefix + "table").has_value();
  return is_literal ? prefix + declaration.topics : declaration.topics;
}

boost::json::value settings_with_defaults(const config::PluginConnector& plugin, const config::ConnectorConfig& source) {
  boost::json::value settings = changes::parse_or_null(source.plugin_config_json);
  if (!settings.is_object()) settings.emplace_object();
  for (const auto& schema : config::setting_schemas(plugin))
    settings.get_object().emplace(schema.key(), changes::field_of(schema.value(), "default"));
  return settings;
}

bool has_routing_transform(const config::ConnectorConfig& source) {
  if (source.transforms_json.empty()) return false;
  const auto chain = config::make_chain(source);
  return !chain || (*chain)->routes();
}

}  // namespace

config::SchemaSource EndReader::recording(config::SchemaSource schemas) {
  return [this, schemas = std::move(schemas)](const std::string& plugin, const std::string& pin) {
    auto offered = schemas(plugin, pin);
    const std::lock_guard lock(mutex_);
    if (offered) plugins_[{plugin, pin}] = *offered;
    return offered;
  };
}

SourceEnd EndReader::read_source(const config::ConnectorConfig& source) const {
  const std::lock_guard lock(mutex_);
  const auto offered = plugins_.find({source.plugin, source.plugin_version});
  if (offered == plugins_.end()) return {.may_route = true};
  const auto plugin = std::ranges::find_if(offered->second, [&](const config::PluginConnector& one) {
    return one.type == source.type && (source.connector.empty() || one.id == source.connector);
  });
  if (plugin == offered->second.end() || !plugin->config_schema_json.contains("\"x-sluice-job\"")) return {.may_route = true};
  const boost::json::value settings = settings_with_defaults(*plugin, source);
  const auto declaration = config::declaration_for_settings(*plugin, settings.get_object());
  if (!declaration) return {.may_route = true};
  const std::string routes = declared_routes(*declaration, settings);
  return {.routes = routes, .only_routes = !routes.empty()};
}

JobEnds EndReader::read(const config::DaemonConfig& daemon, const std::vector<config::ConnectorConfig>& connectors) const {
  JobEnds ends{.expects_others = daemon.kafka || daemon.kafka_api || daemon.cluster || daemon.definitions.provider};
  std::vector<const config::ConnectorConfig*> sources;
  for (const config::ConnectorConfig& connector : connectors) {
    std::vector<client::TopicName> streams(connector.streams.size());
    std::ranges::transform(connector.streams, streams.begin(), &config::StreamConfig::name);
    const std::string node = daemon.kafka ? daemon.kafka->node : daemon.cluster.value_or(config::ClusterConfig{}).node;
    const bool runs_everywhere = connector.node == config::kEveryNode && !node.empty();
    const std::string key = runs_everywhere ? config::key_on_node(connector.key, node) : connector.key;
    if (connector.type == config::ConnectorType::kSink) {
      ends.sinks.push_back({.key = key, .streams = std::move(streams), .enabled = connector.enabled});
      continue;
    }
    // Only its own node knows the settings and transforms of a pinned source.
    SourceEnd source = config::is_pinned_elsewhere(daemon, connector.node) ? SourceEnd{.routes = "*"} : read_source(connector);
    source.key = key;
    source.streams = std::move(streams);
    source.enabled = connector.enabled;
    ends.sources.push_back(std::move(source));
    sources.push_back(&connector);
  }
  // Compiling a transform can start a process, and most jobs need no such proof.
  if (!may_have_mismatch(ends, {})) return ends;
  for (std::size_t i = 0; i < sources.size(); ++i) {
    if (has_routing_transform(*sources[i])) ends.sources[i].routes = "*";
  }
  return ends;
}

}  // namespace sluice::app
