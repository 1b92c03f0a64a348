// SPDX-License-Identifier: Apache-2.0
// Topic configs as this broker presents them: with its defaults, and with the source of each value.
//
// Some values act differently from Kafka's:
// - `segment.bytes` is limited to between 1 MiB and 1 GiB, and `flush.ms` to between 10 ms and 60 s. `retention.ms` and `segment.ms` act as
//   at least one second.
// - The default `segment.ms` is shown as seven days, but is not applied. With a set value, a topic with a retention limit starts a new
//   segment after that time, and a compacted topic with few writes can be compacted sooner.
// - Records that arrive already expired stay for at least 30 seconds, or for `retention.ms` if that is shorter. A reset of `retention.ms`
//   through the HTTP API means no time limit, even with `default_retention`.
// - The timestamp limits apply only to records from Kafka clients.
// - On disk, `gzip` is stored as zstd, and `snappy` and `producer` as LZ4.
// - `remote.storage.enable=true` and an empty `cleanup.policy` get INVALID_CONFIG. Kafka 3's `message.format.version`,
//   `message.downconversion.enable` and `message.timestamp.difference.max.ms` are accepted.
#pragma once

#include "core/metadata/kafka_configs.hpp"
#include "runtime/modules/kafka_api/broker/broker.hpp"

namespace sluice::kafka_api {

inline constexpr std::int8_t kTopicResource = 2;
inline constexpr std::int8_t kBrokerResource = 4;

// The values are those of the protocol.
enum class ConfigSource : std::int8_t { kTopic = 1, kStaticBroker = 4, kDefault = 5 };

struct ConfigValue {
  std::string name;
  std::string value;
  metadata::KafkaConfigType type = metadata::KafkaConfigType::kInt;
  ConfigSource source = ConfigSource::kDefault;
  bool read_only = false;
};

// The options of a topic that a Kafka client creates without configs.
[[nodiscard]] client::TopicOptions default_topic_options(const BrokerOptions& options);
// What the configs of this topic return to when they are reset. `default_retention` applies only to a topic under Kafka's rules, so that a
// tool that resets configs, such as MirrorMaker, cannot delete the records of an older one.
[[nodiscard]] client::TopicOptions defaults_for(const Broker& broker, const client::TopicOptions& options);

// A value counts as set on the topic if a client set it, or if it differs from defaults_for().
[[nodiscard]] std::vector<ConfigValue> describe_configs(const Broker& broker, const client::TopicOptions& options);
// The broker configs that supply the defaults of topic configs.
[[nodiscard]] std::vector<ConfigValue> describe_topic_defaults(const Broker& broker);

// Errors: kInvalidConfig.
[[nodiscard]] Outcome<void> set_config(client::TopicOptions& options, std::string_view name, std::string_view value);
// Logs the configs that a client has just changed from `former` to `wanted`, and that were accepted but do not apply as set.
void log_unmet_configs(const Broker& broker, const client::TopicInfo& topic, const client::TopicOptions& wanted,
                       const client::TopicOptions& former);

}  // namespace sluice::kafka_api
