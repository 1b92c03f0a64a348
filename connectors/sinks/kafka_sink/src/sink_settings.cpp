// SPDX-License-Identifier: Apache-2.0
#include "sink_settings.hpp"

namespace sluice::kafka {
namespace {

void replace_all(std::string& text, std::string_view placeholder, std::string_view value) {
  for (auto at = text.find(placeholder); at != std::string::npos; at = text.find(placeholder, at + value.size())) {
    text.replace(at, placeholder.size(), value);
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
  if (!is_kafka_topic_name(kafka_topic("s", "t"))) {
    throw ConfigError("/topic", "\"" + topic + "\" is not a valid Kafka topic name",
                      "use up to 249 letters, digits, '.', '_' and '-', and the placeholders {stream} and {topic}");
  }
  validate_client();
}

std::string SinkSettings::kafka_topic(std::string_view stream, std::string_view sluice_topic) const {
  std::string name = topic;
  replace_all(name, "{stream}", stream);
  replace_all(name, "{topic}", sluice_topic);
  return name;
}

}  // namespace sluice::kafka
