// SPDX-License-Identifier: Apache-2.0
#include "sink_settings.hpp"

namespace sluice::kafka {
namespace {

bool has_valid_topic(const SinkSettings& settings) {
  try {
    return is_kafka_topic_name(settings.topic_template().example());
  } catch (const ConfigError&) {
    return false;
  }
}

}  // namespace

void SinkSettings::bind(Binding<SinkSettings>& b) {
  b.optional("topic", &SinkSettings::topic, "{topic}",
             "Kafka topic. `{stream}` and `{topic}` expand to the record's Sluice stream and topic.");
  b.optional("partitioning", &SinkSettings::partitioning, Partitioning::kKey,
             "`key` hashes the key with murmur2, like the Java client. `preserve` keeps the Sluice partition number.");
  bind_client(b);
}

void SinkSettings::validate() const {
  if (!has_valid_topic(*this)) {
    throw ConfigError("/topic", "\"" + topic + "\" is not a valid Kafka topic name",
                      "use up to 249 letters, digits, '.', '_' and '-', and the placeholders {stream} and {topic}");
  }
  validate_client();
}

}  // namespace sluice::kafka
