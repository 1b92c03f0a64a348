// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/kafka/protocol/messages/describe_configs.hpp"
#include "runtime/api/kafka/handlers/handlers.hpp"
#include "runtime/api/kafka/handlers/topic_admin.hpp"
#include "runtime/api/kafka/handlers/topic_configs.hpp"

namespace sluice::kafka_api {
namespace {

enum class KafkaConfigType : std::int8_t { kBoolean = 1, kString = 2, kInt = 3, kLong = 5, kList = 7 };

// The type that Kafka declares for the config.
KafkaConfigType config_type_of(std::string_view name) {
  if (name.ends_with(".enable")) return KafkaConfigType::kBoolean;
  if (name.ends_with(".type")) return KafkaConfigType::kString;
  if (name.ends_with(".policy")) return KafkaConfigType::kList;
  const bool is_long = name.ends_with(".ms") || name.contains("retention.") || name == "flush.messages";
  return is_long ? KafkaConfigType::kLong : KafkaConfigType::kInt;
}

std::vector<ConfigValue> broker_configs(const Broker& broker) {
  const client::Members members = broker.log.members();
  return {{"auto.create.topics.enable", broker.options.auto_create_topics ? "true" : "false", true},
          {"default.replication.factor", std::to_string(members.reachable.size()), true},
          {"delete.topic.enable", "true", true},
          {"log.cleanup.policy", "delete", true},
          {"log.retention.ms", "-1", true},
          {"message.max.bytes", std::to_string(kFrameBytesMax), true},
          {"min.insync.replicas", std::to_string(members.reachable.size() / 2 + 1), true},
          {"node.id", std::to_string(members.self), true},
          {"num.partitions", std::to_string(broker.options.default_partitions), true}};
}

Outcome<std::vector<ConfigValue>> configs_of(const Broker& broker, const Caller& caller, const TopicSet& topics,
                                             const DescribeConfigsRequest::DescribeConfigsResource& resource) {
  if (resource.resource_type == kBrokerResource) return broker_configs(broker);
  if (resource.resource_type != kTopicResource) return refuse(ErrorCode::kInvalidRequest, "only topics and brokers have configs");
  const auto topic = find_topic(topics, caller, http::Role::kReadOnly, resource.resource_name);
  if (!topic) return std::unexpected(topic.error());
  return describe_configs((*topic)->stored.options);
}

DescribeConfigsResponse describe_resources(const Broker& broker, const Call<DescribeConfigsRequest>& call, const TopicSet& topics) {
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
      result.configs.push_back({config.name, config.value, config.read_only, config.source()});
      result.configs.back().config_type = static_cast<std::int8_t>(config_type_of(config.name));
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
