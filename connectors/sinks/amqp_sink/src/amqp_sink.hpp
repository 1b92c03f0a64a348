// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <unordered_set>
#include <utility>

#include <sluice/name_template.hpp>
#include <sluice/plugin.hpp>
#include <sluice/queue/sink.hpp>

#include "connectors/lib/amqp/client.hpp"
#include "connectors/lib/amqp/properties.hpp"

namespace sluice::amqp {

struct SinkSettings : ClientSettings {
  std::string exchange{};
  std::string routing_key{};
  bool allow_separators = false;
  bool forward_headers = true;

  static void bind(Binding<SinkSettings>& b);
  void validate() const;
};

// Publishes persistent, mandatory messages. A record is delivered once the broker has confirmed it without returning it.
class AmqpSink final : public PipelinedSink {
 public:
  using Config = SinkSettings;
  static constexpr Descriptor kDescriptor{
      .id = "amqp_sink", .summary = "Publishes records to RabbitMQ over AMQP 0-9-1.", .parallel = true, .bulk = true};

  AmqpSink(Config settings, Context& context) : PipelinedSink(context, settings.connect.policy()), settings_(std::move(settings)) {}

 private:
  enum class Result : std::uint8_t { kUnknown, kAcked, kNacked };

  void connect() override;
  void disconnect() noexcept override { client_.reset(); }
  void send(const Batch& batch, const Record& record) override;
  void confirm(const Batch& batch, const Record& record) override;

  void start_confirms();
  [[nodiscard]] std::string_view encode(const Batch& batch, const Record& record);
  [[nodiscard]] Result next_result(const Batch& batch, const Record& record);
  void note(const Command& command);
  [[nodiscard]] std::size_t fingerprint(std::string_view routing_key, std::string_view properties, std::string_view body);

  Config settings_;
  NameTemplate key_template_{"/routing_key", settings_.routing_key};
  std::optional<Client> client_;
  Decoder decoder_;
  PropertyWriter properties_;
  std::string routing_key_;                   // of the last encoded record
  std::deque<Result> results_;                // of the unconfirmed messages on this channel
  std::uint64_t first_tag_ = 1;               // of results_
  std::unordered_set<std::size_t> returned_;  // fingerprints
  std::size_t orphans_ = 0;                   // unconfirmed records of a channel that the broker has closed
};

}  // namespace sluice::amqp
