// SPDX-License-Identifier: Apache-2.0
// Maps Kafka's topic configs to topic options and back.
#pragma once

#include "runtime/api/kafka/broker/broker.hpp"

namespace sluice::kafka_api {

inline constexpr std::int8_t kTopicResource = 2;
inline constexpr std::int8_t kBrokerResource = 4;

struct ConfigValue {
  std::string name;
  std::string value;
  bool read_only = false;
  bool is_default = true;

  // The protocol's DEFAULT_CONFIG or DYNAMIC_TOPIC_CONFIG.
  [[nodiscard]] std::int8_t source() const { return is_default ? 5 : 1; }
};

// A topic that a Kafka client creates keeps everything, and its retention waits for sinks.
[[nodiscard]] client::TopicOptions default_topic_options(const BrokerOptions& options);

[[nodiscard]] std::vector<ConfigValue> describe_configs(const client::TopicOptions& options);

// An absent value restores the default. Accepts the configs that only tune Kafka's own storage, and logs that they have no effect.
// Errors: kInvalidConfig.
[[nodiscard]] Outcome<void> set_config(client::TopicOptions& options, std::string_view name, const std::optional<std::string>& value);

}  // namespace sluice::kafka_api
