// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <sluice/plugin.hpp>
#include <sluice/queue/gap_report.hpp>
#include <sluice/queue/source.hpp>

#include "connectors/lib/nats/client.hpp"
#include "removal_watch.hpp"

namespace sluice::nats {

struct SourceSettings : ClientSettings, GapSettings {
  std::string stream{};
  std::string consumer{};
  std::string subject{};
  QueueStart start = QueueStart::kEarliest;
  Duration ack_wait{};
  std::string key_header{};
  MessageFormat format = MessageFormat::kRaw;

  static void bind(Binding<SourceSettings>& b);
  void validate() const;
};

// Reads a JetStream stream through a durable pull consumer with explicit acknowledgements, or without a stream,
// subscribes to a subject of core NATS.
//
// An existing consumer must also have no max_deliver, no headers_only, and the same filter as `subject`. After it connects, the source
// waits up to 30 s for JetStream to redeliver unacknowledged messages before newer ones. A one-off job ends once the consumer has no
// undelivered or unacknowledged message.
class NatsSource final : public QueueSource {
 public:
  using Config = SourceSettings;
  static constexpr Descriptor kDescriptor{.id = "nats_source",
                                          .summary = "Reads a NATS subject or JetStream stream.",
                                          .max_batches_in_flight = 2,
                                          .drains = true,
                                          .records = {.kind = RecordKind::kObjects}};

  NatsSource(Config settings, Context& context);

  void poll(const PollRequest& request, SourceWriter& writer) override;

 private:
  void restore(std::string_view saved) override;
  [[nodiscard]] std::string save() const override;
  void connect() override;
  void disconnect() noexcept override { client_.reset(); }
  void fetch(std::uint32_t count, Duration wait, std::vector<QueueMessage>& out) override;
  void acknowledge(std::span<const QueueMessage> messages) override;

  [[nodiscard]] bool is_core() const { return settings_.stream.empty(); }
  void subscribe();
  void report_interruption(std::string_view reason);
  void read_subscription(std::uint32_t count, Duration wait, std::vector<QueueMessage>& out);
  [[nodiscard]] QueueMessage message_of(const Frame& frame) const;

  [[nodiscard]] std::string api_subject(std::string_view operation) const;
  [[nodiscard]] JsonValue find_or_create_consumer();
  void check_consumer(JsonValue config) const;
  [[nodiscard]] StreamState stream_state(std::string_view request = "");
  void review_removals();
  void watch_removals(const ConsumerState& consumer);
  void report(std::string loss);
  [[nodiscard]] bool has_consumed_all();
  void pull(std::size_t count, Duration wait);
  std::string_view call(std::string_view subject, std::string_view body);
  bool keep_if_delivery(const Frame& frame);

  Config settings_;
  GapReport gaps_{context(), settings_, "nats.messages_removed", "raise the stream's limits, or set its discard policy to new"};
  GapReport interruptions_{context(), settings_, "nats.subscription_lost", "use a JetStream stream, which keeps messages for the source"};
  bool is_subscribed_ = false;  // stays set if a pause closes the connection
  bool draining_ = false;
  std::uint64_t ping_due_ns_ = 0;
  RemovalWatch removals_{settings_.stream, !settings_.subject.empty()};
  bool watches_removals_ = false;
  bool consumer_is_new_ = false;
  std::vector<std::uint64_t> sequences_;  // of received_
  std::optional<Client> client_;
  std::vector<QueueMessage> received_;
  std::uint64_t pull_count_max_ = 0;
  std::uint64_t first_pull_ns_ = 0;
  std::uint64_t review_due_ns_ = 0;  // 0 after a connection
};

}  // namespace sluice::nats
