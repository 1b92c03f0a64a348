// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <sluice/plugin.hpp>
#include <sluice/queue/gap_report.hpp>
#include <sluice/queue/source.hpp>

#include "connectors/lib/amqp/client.hpp"

namespace sluice::amqp {

struct SourceSettings : ClientSettings {
  std::string queue{};
  std::string exchange{};
  std::vector<std::string> routing_keys{};
  MessageFormat format = MessageFormat::kRaw;

  static void bind(Binding<SourceSettings>& b);
  void validate() const;
};

// Consumes a queue with explicit acknowledgements. The state names the queue and the bindings that the source has made, so that it can
// report a deleted queue, and remove a binding that has left the settings.
class AmqpSource final : public QueueSource {
 public:
  using Config = SourceSettings;
  static constexpr Descriptor kDescriptor{.id = "amqp_source",
                                          .summary = "Consumes a RabbitMQ queue over AMQP 0-9-1.",
                                          .max_batches_in_flight = 2,
                                          .can_wait = true,
                                          .records = {.kind = RecordKind::kObjects}};

  AmqpSource(Config settings, Context& context) : QueueSource(context, settings.connect.policy()), settings_(std::move(settings)) {}

 private:
  void restore(std::string_view saved) override;
  [[nodiscard]] std::string save() const override;
  void connect() override;
  void disconnect() noexcept override { client_.reset(); }
  void fetch(std::uint32_t count, Duration wait, std::vector<QueueMessage>& out) override;
  void acknowledge(std::span<const QueueMessage> messages) override;

  [[nodiscard]] std::uint32_t declare_queue(bool only_check);
  void create_queue_if_missing();
  void update_bindings();
  [[nodiscard]] bool has_consumed_all();
  [[nodiscard]] QueueMessage message_of(Command delivery);

  Config settings_;
  GapReport gaps_{context(), {}, "amqp.queue_lost", "keep the broker's data directory, and give the queue no expiry"};
  std::string bound_exchange_;
  std::vector<std::string> bound_keys_;
  std::optional<Client> client_;
  Decoder decoder_;
};

}  // namespace sluice::amqp
