// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <sluice/plugin.hpp>
#include <sluice/queue/gap_report.hpp>
#include <sluice/queue/source.hpp>

#include "connectors/lib/mqtt/client.hpp"
#include "queue_watch.hpp"

namespace sluice::mqtt {

struct SourceSettings : ClientSettings, GapSettings {
  std::vector<std::string> topics{};
  Duration session_expiry{};
  std::uint32_t broker_queue_size = 0;
  MessageFormat format = MessageFormat::kRaw;
  bool include_timestamp = false;

  static void bind(Binding<SourceSettings>& b);
  void validate() const;
};

// Subscribes with QoS 1 in a persistent session. The state lists the session's filters, so that a filter removed from the settings can be
// unsubscribed. Only one batch is in flight, because the client can only acknowledge all received messages at once.
//
// A message is acknowledged only after the log has it. A write to the log that outlasts the keepalive of 60 seconds can therefore deliver
// it twice.
class MqttSource final : public QueueSource {
 public:
  using Config = SourceSettings;
  static constexpr Descriptor kDescriptor{.id = "mqtt_source",
                                          .summary = "Subscribes to MQTT topics in a persistent session.",
                                          .drains = true,
                                          .records = {.kind = RecordKind::kObjects}};

  MqttSource(Config settings, Context& context);

  void open(std::optional<std::string_view> state) override;
  void poll(const PollRequest& request, SourceWriter& writer) override;

 private:
  void connect() override;
  void disconnect() noexcept override { client_.reset(); }
  void fetch(std::uint32_t count, Duration wait, std::vector<QueueMessage>& out) override;
  void acknowledge(std::span<const QueueMessage> messages) override { client_->release(messages.size()); }

  Config settings_;
  GapReport gaps_{context(), settings_, "mqtt.session_lost", "enable persistence on the broker, and check session_expiry"};
  GapReport overflows_{context(), settings_, "mqtt.queue_overflow",
                       "raise the broker's limit (max_queued_messages in Mosquitto), and set broker_queue_size to it"};
  QueueWatch queue_{settings_.broker_queue_size};
  std::optional<Client> client_;
  std::vector<std::string> obsolete_filters_;
  bool draining_ = false;
  bool had_session_ = false;
};

}  // namespace sluice::mqtt
