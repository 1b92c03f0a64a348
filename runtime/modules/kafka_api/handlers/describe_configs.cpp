// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/protocol/messages/describe_configs.hpp"

#include <fmt/format.h>

#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/handlers/topic_admin.hpp"
#include "runtime/modules/kafka_api/handlers/topic_configs.hpp"

namespace sluice::kafka_api {
namespace {

using DescribedConfig = DescribeConfigsResponse::DescribeConfigsResult::DescribeConfigsResourceResult;

constexpr std::int8_t kClientMetricsResource = 16;
constexpr std::int8_t kGroupResource = 32;

// The empty name stands for the dynamic defaults of all brokers, of which there are none.
Outcome<std::vector<ConfigValue>> broker_configs(const Broker& broker, std::string_view name) {
  using enum metadata::KafkaConfigType;
  const client::Members members = broker.log.members();
  const std::string id = std::to_string(members.self);
  if (name.empty()) return std::vector<ConfigValue>();
  if (name != id) return refuse(ErrorCode::kInvalidRequest, fmt::format("this is broker {}; ask each broker for its own configs", id));
  std::vector<ConfigValue> out = describe_topic_defaults(broker);
  const auto add = [&](const char* config, std::string value, metadata::KafkaConfigType type, bool is_default) {
    out.push_back({config, std::move(value), type, is_default ? ConfigSource::kDefault : ConfigSource::kStaticBroker, true});
  };
  const BrokerOptions& options = broker.options;
  add("auto.create.topics.enable", options.auto_create_topics ? "true" : "false", kBoolean, options.auto_create_topics);
  add("broker.id", id, kInt, false);
  add("default.replication.factor", std::to_string(members.reachable.size()), kInt, members.reachable.size() == 1);
  add("delete.topic.enable", "true", kBoolean, true);
  add("node.id", id, kInt, false);
  add("num.partitions", std::to_string(options.default_partitions), kInt, options.default_partitions == 1);
  return out;
}

Outcome<std::vector<ConfigValue>> configs_of(const Broker& broker, const Caller& caller, const TopicSet& topics,
                                             const DescribeConfigsRequest::DescribeConfigsResource& resource) {
  if (resource.resource_type == kBrokerResource) return broker_configs(broker, resource.resource_name);
  if (resource.resource_type == kGroupResource || resource.resource_type == kClientMetricsResource) return std::vector<ConfigValue>();
  if (resource.resource_type != kTopicResource) return refuse(ErrorCode::kInvalidRequest, "only topics and brokers have configs");
  const auto topic = find_topic(topics, caller, http::Role::kReadOnly, resource.resource_name);
  if (!topic) return std::unexpected(topic.error());
  return describe_configs(broker, (*topic)->stored.options);
}

// The value in force comes first, and then the default that it overrides.
void add_synonyms(const ConfigValue& config, bool is_topic, const std::vector<ConfigValue>& defaults, DescribedConfig& out) {
  const auto add = [&](const ConfigValue& from) { out.synonyms.push_back({from.name, from.value, std::to_underlying(from.source)}); };
  if (!is_topic || config.source == ConfigSource::kTopic) add(config);
  const metadata::KafkaConfig* known = is_topic ? metadata::find_kafka_config(config.name) : nullptr;
  const auto inherited = known == nullptr ? defaults.end() : std::ranges::find(defaults, known->broker_name, &ConfigValue::name);
  if (inherited != defaults.end() && (config.source == ConfigSource::kTopic || config.value == inherited->value)) add(*inherited);
}

DescribeConfigsResponse describe_resources(const Broker& broker, const Call<DescribeConfigsRequest>& call, const TopicSet& topics) {
  const std::vector<ConfigValue> defaults = describe_topic_defaults(broker);
  DescribeConfigsResponse response;
  for (const auto& resource : call.request.resources) {
    auto& result = response.results.emplace_back(ErrorCode::kNone, std::nullopt, resource.resource_type, resource.resource_name);
    const auto configs = configs_of(broker, *call.caller, topics, resource);
    if (!configs) {
      set_outcome(result, std::unexpected(configs.error()));
      continue;
    }
    const auto& keys = resource.configuration_keys;
    for (const ConfigValue& config : *configs) {
      if (keys && !keys->empty() && std::ranges::find(*keys, config.name) == keys->end()) continue;
      DescribedConfig& out = result.configs.emplace_back(config.name, config.value, config.read_only, std::to_underlying(config.source));
      out.config_type = static_cast<std::int8_t>(config.type);
      if (call.request.include_synonyms) add_synonyms(config, resource.resource_type == kTopicResource, defaults, out);
    }
  }
  return response;
}

}  // namespace

void add_describe_configs(Dispatcher& dispatcher, Broker& broker) {
  add_with_topics<DescribeConfigsRequest>(dispatcher, broker, [&broker](const auto& call, const TopicSetPtr& topics) {
    if (check_topic_count(call)) call.respond(describe_resources(broker, call, *topics));
  });
}

}  // namespace sluice::kafka_api
