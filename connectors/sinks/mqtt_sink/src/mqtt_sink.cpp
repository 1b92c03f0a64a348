// SPDX-License-Identifier: Apache-2.0
#include "mqtt_sink.hpp"

#include <mqtt_protocol.h>

#include <algorithm>
#include <utility>

namespace sluice::mqtt {
namespace {

constexpr int kTopicLevelsMax = 200;  // Mosquitto disconnects a client that exceeds it
constexpr const char* kTopicHint = "a topic is printable UTF-8 without + and #, with at most 200 levels and 65,535 bytes";

bool is_topic(const std::string& topic) {
  return is_mqtt_string(topic) && mosquitto_pub_topic_check(topic.c_str()) == MOSQ_ERR_SUCCESS &&
         std::ranges::count(topic, '/') < kTopicLevelsMax;
}

}  // namespace

void SinkSettings::bind(Binding<SinkSettings>& b) {
  b.optional("topic", &SinkSettings::topic, "{stream}/{topic}", {.min = 1}, "Name template of the MQTT topic.");
  b.optional("allow_separators", &SinkSettings::allow_separators, false, "Allow `/` in a key, header or field that `topic` uses.");
  b.optional("retain", &SinkSettings::retain, false, "Publish retained messages. A tombstone then clears its topic.");
  b.optional("forward_headers", &SinkSettings::headers, true, "Send headers as user properties. MQTT 3.1.1 has none.");
  b.alias("headers", "forward_headers");
  b.optional<std::string>("client_id", &SinkSettings::client_id, "", "Must be unique on the broker. Empty uses a random ID.");
  bind_client(b);
}

void SinkSettings::validate() const {
  validate_client();
  if (!is_topic(NameTemplate("/topic", topic).example())) throw ConfigError("/topic", "this is not a valid MQTT topic", kTopicHint);
}

MqttSink::MqttSink(Config settings, Context& context) : PipelinedSink(context, settings.connect.policy()), settings_(std::move(settings)) {
  // Every broker must accept 23 letters and digits.
  if (settings_.client_id.empty()) settings_.client_id = ("sluice" + std::to_string(context.random())).substr(0, 23);
}

void MqttSink::connect() {
  packet_ids_.clear();
  client_.emplace(settings_, Duration{0}, context());
  if (settings_.retain && !client_->retain_available())
    throw ConnectorError("mqtt.failed", "retain is set, but the broker does not retain messages");
}

void MqttSink::send(const Batch& batch, const Record& record) {
  topic_template_.render(batch, record, topic_, settings_.allow_separators ? "+#" : "+#/");
  if (!is_topic(topic_)) throw RecordError("mqtt.record_rejected", "the record's MQTT topic is invalid", {.hint = kTopicHint});
  if (topic_.starts_with('$') && !settings_.topic.starts_with('$')) {
    throw RecordError("mqtt.record_rejected", "topic " + topic_ + " is reserved for the broker");
  }
  const auto headers = settings_.headers && settings_.protocol == Version::k5 ? record.headers() : std::span<const Header>();
  packet_ids_.push_back(client_->publish(topic_, record.payload_or_empty(), headers, settings_.retain));
}

void MqttSink::confirm(const Batch& batch, const Record& record) {
  const int reason = client_->wait_for_puback(packet_ids_.front());
  packet_ids_.pop_front();
  if (reason < MQTT_RC_UNSPECIFIED) return;
  topic_template_.render(batch, record, topic_);
  const std::string message = "the broker rejected a message for " + topic_ + ": " + mosquitto_reason_string(reason);
  if (reason == MQTT_RC_PACKET_TOO_LARGE || reason == MQTT_RC_PAYLOAD_FORMAT_INVALID ||
      (reason == MQTT_RC_TOPIC_NAME_INVALID && topic_template_.uses_content())) {
    throw RecordError("mqtt.record_rejected", message);
  }
  if (reason == MQTT_RC_NOT_AUTHORIZED) throw ConnectorError("mqtt.access_denied", message, {.hint = "check the broker's ACL"});
  throw ConnectorError("mqtt.failed", message);
}

}  // namespace sluice::mqtt
