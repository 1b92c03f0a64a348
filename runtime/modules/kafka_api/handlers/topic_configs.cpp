// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/handlers/topic_configs.hpp"

#include <fmt/format.h>

#include "core/base/parse_number.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::string_view kHardBytesConfig = "sluice.retention.hard.bytes";
constexpr std::string_view kMinInSyncConfig = "min.insync.replicas";

std::size_t replica_majority(const Broker& broker) {
  return broker.log.members().reachable.size() / 2 + 1;
}

}  // namespace

client::TopicOptions default_topic_options(const BrokerOptions& options) {
  client::TopicOptions topic = metadata::kafka_topic_options(options.default_partitions);
  topic.retention.age = options.default_retention;
  return topic;
}

client::TopicOptions defaults_for(const Broker& broker, const client::TopicOptions& options) {
  return options.uses_record_time ? default_topic_options(broker.options) : client::TopicOptions();
}

std::vector<ConfigValue> describe_configs(const Broker& broker, const client::TopicOptions& options) {
  const client::TopicOptions defaults = defaults_for(broker, options);
  std::vector<ConfigValue> out;
  for (const metadata::KafkaConfig& config : metadata::kafka_configs()) {
    const bool is_stored = options.kafka_configs.contains(config.name);
    if (config.is_removed() && !is_stored) continue;
    ConfigValue& described = out.emplace_back(std::string(config.name), metadata::kafka_config_value(options, config), config.type);
    if (is_stored || !metadata::has_same_option(config.name, options, defaults)) {
      described.source = ConfigSource::kTopic;
    } else if (config.name == "retention.ms" && defaults.retention.age) {
      described.source = ConfigSource::kStaticBroker;
    } else if (config.name == kMinInSyncConfig) {
      described.value = std::to_string(replica_majority(broker));
    }
  }
  if (const auto bytes = options.retention.hard_bytes)
    out.push_back({std::string(kHardBytesConfig), std::to_string(*bytes), metadata::KafkaConfigType::kLong, ConfigSource::kDefault, true});
  return out;
}

std::vector<ConfigValue> describe_topic_defaults(const Broker& broker) {
  std::vector<ConfigValue> out;
  for (ConfigValue& config : describe_configs(broker, default_topic_options(broker.options))) {
    config.name = metadata::find_kafka_config(config.name)->broker_name;
    config.read_only = true;
    if (!config.name.empty()) out.push_back(std::move(config));
  }
  return out;
}

Outcome<void> set_config(client::TopicOptions& options, std::string_view name, std::string_view value) {
  if (name == kHardBytesConfig) {
    if (parse_number<std::uint64_t>(value) == options.retention.hard_bytes) return {};
    return refuse(ErrorCode::kInvalidConfig, fmt::format("the topic config `{}` can be changed only with `sluice topic retention`", name));
  }
  if (const auto set = metadata::set_kafka_config(options, name, value); !set)
    return refuse(ErrorCode::kInvalidConfig, set.error().message());
  return {};
}

void log_unmet_configs(const Broker& broker, const client::TopicInfo& topic, const client::TopicOptions& wanted,
                       const client::TopicOptions& former) {
  for (const auto& [name, value] : wanted.kafka_configs) {
    const metadata::KafkaConfig* config = metadata::find_kafka_config(name);
    // A config with choices always applies, although it can read back under another name.
    if (config == nullptr || !config->choices.empty() || metadata::kafka_config_value(former, *config) == value) continue;
    // Kafka, too, requires no more replicas than there are.
    const std::size_t replicas = std::min(parse_number<std::size_t>(value).value_or(1), broker.log.members().reachable.size());
    if (name == kMinInSyncConfig && replicas > replica_majority(broker)) {
      logging::Logger().warn("a Kafka client set the topic config {} of {} to {}, but Sluice acknowledges a record once {} nodes have it",
                             name, client::to_string(topic.name), value, replica_majority(broker));
    } else if (metadata::kafka_config_value(topic.options, *config) != value) {
      logging::Logger().warn("a Kafka client set the topic config {} of {}, which Sluice cannot store before `sluice cluster upgrade`",
                             name, client::to_string(topic.name));
    }
  }
}

}  // namespace sluice::kafka_api
