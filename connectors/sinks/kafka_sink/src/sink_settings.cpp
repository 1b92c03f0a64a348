// SPDX-License-Identifier: Apache-2.0
#include "sink_settings.hpp"

namespace sluice::kafka {

void SinkSettings::bind(Binding<SinkSettings>& b) {
  b.optional("topic", &SinkSettings::topic, "{topic}", "Kafka topic, as a name template.");
  b.optional("partitioning", &SinkSettings::partitioning, Partitioning::kKey,
             "`key` hashes the key with murmur2, like the Java client. `preserve` keeps the Sluice partition number.");
  b.optional("compression", &SinkSettings::compression, Compression::kNone, "Compression of the batches sent to Kafka.");
  bind_client(b);
}

void SinkSettings::validate() const {
  if (!is_kafka_topic_name(topic_template().example())) {
    throw ConfigError("/topic", "\"" + topic + "\" is not a valid Kafka topic name",
                      "use up to 249 letters, digits, '.', '_' and '-', and placeholders such as {topic} or {field.PATH}");
  }
  validate_client();
}

}  // namespace sluice::kafka
