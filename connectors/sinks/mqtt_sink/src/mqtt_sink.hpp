// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <optional>
#include <string>

#include <sluice/name_template.hpp>
#include <sluice/plugin.hpp>
#include <sluice/queue/sink.hpp>

#include "connectors/lib/mqtt/client.hpp"

namespace sluice::mqtt {

struct SinkSettings : ClientSettings {
  std::string topic{};
  bool allow_separators = false;
  bool retain = false;
  bool headers = true;

  static void bind(Binding<SinkSettings>& b);
  void validate() const;
};

// Publishes with QoS 1. A record is delivered once its PUBACK reports success.
//
// An offset is committed after the PUBACK. A record is rejected if its key, header or field would give the topic a +, a # or a leading $.
// With MQTT 5, so is a record with a header that is not printable UTF-8.
class MqttSink final : public PipelinedSink {
 public:
  using Config = SinkSettings;
  static constexpr Descriptor kDescriptor{.id = "mqtt_sink", .summary = "Publishes records to an MQTT broker with QoS 1."};

  MqttSink(Config settings, Context& context);

 private:
  void connect() override;
  void disconnect() noexcept override { client_.reset(); }
  void send(const Batch& batch, const Record& record) override;
  void confirm(const Batch& batch, const Record& record) override;

  Config settings_;
  NameTemplate topic_template_{"/topic", settings_.topic};
  std::optional<Client> client_;
  std::deque<int> packet_ids_;  // of the unconfirmed records
  std::string topic_;
};

}  // namespace sluice::mqtt
