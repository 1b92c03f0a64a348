// SPDX-License-Identifier: Apache-2.0
// Confluent's MqttSourceConnector and MqttSinkConnector.
#include "runtime/modules/connect/translation/classes/classes.hpp"
#include "runtime/modules/connect/translation/shared_keys.hpp"

namespace sluice::connect {
namespace {

void translate_mqtt_client(Job& job) {
  Keys& keys = job.keys;
  const std::string uri = keys.take_verbatim("mqtt.server.uri").value_or("");
  const bool uses_tls = uri.starts_with("ssl://");
  if (uri.contains('@')) {
    keys.refuse("mqtt.server.uri", "the value cannot contain a login; set mqtt.username and mqtt.password");
  } else if (uri.contains(',')) {
    keys.refuse("mqtt.server.uri", "Sluice connects to one broker");
  } else if (uses_tls || uri.starts_with("tcp://")) {
    job.plugin_config["address"] = uri.substr(6, uri.find('/', 6) - 6);
  } else {
    keys.refuse("mqtt.server.uri", "the value must begin with tcp:// or ssl://; Sluice has no WebSockets");
  }
  job.plugin_config["protocol"] = "3.1.1";
  for (const std::string setting : {"username", "password"}) {
    if (const std::string value = keys.take_verbatim("mqtt." + setting).value_or(""); !value.empty()) job.plugin_config[setting] = value;
  }
  if (uses_tls) subtable(job.plugin_config, "tls")["enabled"] = true;
  if (uses_tls) {
    keys.unsupported({"mqtt.ssl.trust.store.path", "mqtt.ssl.key.store.path"},
                     "Sluice reads PEM files, not Java key stores; remove the key, and set tls.* in the imported connector file");
  }
  keys.harmless("mqtt.ssl.*", "no key store is in use");
  keys.only("mqtt.qos", {"0", "1"}, "Sluice uses QoS 1, so a message can arrive twice");
  keys.harmless("mqtt.clean.session.enabled", "Sluice loses no message that a clean session would deliver");
  for (const char* key : {"mqtt.connect.timeout.seconds", "mqtt.keepalive.interval.seconds", "max.retry.time.ms", "records.buffer.queue.*"})
    keys.harmless(key, "it tunes the MQTT client");
}

void translate_mqtt_source(Job& job) {
  job.plugin = "mqtt_source";
  translate_mqtt_client(job);
  const std::vector<std::string> filters = job.keys.take_list("mqtt.topics");
  if (filters.empty()) job.keys.refuse("mqtt.topics", "a value is required");
  job.plugin_config["topics"] = boost::json::array(filters.begin(), filters.end());
  job.plugin_config["include_timestamp"] = true;
  job.streams.emplace_back(stream_entry(job.keys, "kafka.topic", job.keys.take("kafka.topic", "mqtt")));
  job.key_format = required_value_format(job, job.key_converter, ConverterKind::kString);
  job.value_format = required_value_format(job, job.value_converter, ConverterKind::kBytes);
  if (!job.transforms.empty()) return;
  if (job.key_converter.kind == ConverterKind::kBytes)
    job.keys.refuse("key.converter", "ByteArrayConverter cannot write the MQTT topic, in Connect either; use StringConverter");
  if (job.value_converter.kind == ConverterKind::kString)
    job.keys.refuse("value.converter", "with StringConverter, Connect writes the addresses of Java objects; use ByteArrayConverter");
}

void translate_mqtt_sink(Job& job) {
  job.plugin = "mqtt_sink";
  translate_mqtt_client(job);
  job.plugin_config["topic"] = "{kafka_topic}";
  job.plugin_config["allow_separators"] = true;
  job.plugin_config["retain"] = job.keys.take_bool("mqtt.retained.enabled", true);
  job.value_format = job.value_converter.format;
  if (job.value_converter.kind != ConverterKind::kBytes && job.value_converter.kind != ConverterKind::kString)
    job.keys.refuse("value.converter", "the MQTT sink publishes bytes or text; use ByteArrayConverter or StringConverter");
}

}  // namespace

std::vector<ConnectorClass> mqtt_classes() {
  return {{{"io.confluent.connect.mqtt.MqttSourceConnector"}, true, translate_mqtt_source, {"kafka.topic"}},
          {{"io.confluent.connect.mqtt.MqttSinkConnector"}, false, translate_mqtt_sink}};
}

}  // namespace sluice::connect
