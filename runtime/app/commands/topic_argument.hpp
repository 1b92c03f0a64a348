// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "runtime/config/kafka_topics.hpp"

namespace sluice::app {

inline constexpr const char* kTopicHelp = "stream/topic, or the topic's Kafka name";

// Converts a Kafka topic name to stream/topic. Other text is left for the command to check. Pass it to CLI::Option::transform().
[[nodiscard]] inline std::string topic_argument(const std::string& text) {
  const auto name = config::from_kafka_name(text);
  return name ? client::to_string(*name) : text;
}

}  // namespace sluice::app
