// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <sluice/plugin.hpp>

#include "consumer.hpp"
#include "topic_copier.hpp"

namespace sluice::kafka {

// Emits Kafka records with their offsets as the state, and keeps each record until the log acknowledges it.
//
// A one-off job ends when each partition has reached its end. The gauge lag_records is a difference of offsets as of the last
// refresh_interval, and keeps its value while the source is paused, blocked or disconnected. A record with a header name that is empty or
// over 1 KiB is dead-lettered.
//
// With route_by_topic and partitioning = "preserve", a source that does not create copies takes the Kafka partition number modulo the
// partition count of its first configured topic. If an existing topic lacks the resulting partition, the connector stops.
class KafkaSource final : public Source {
 public:
  using Config = SourceSettings;
  static constexpr Descriptor kDescriptor{.id = "kafka_source",
                                          .summary = "Reads records from Apache Kafka topics.",
                                          .max_batches_in_flight = 4,
                                          .bulk = true,
                                          .records = {.kind = RecordKind::kObjects}};

  KafkaSource(Config settings, Context& context) : settings_(std::move(settings)), context_(context) {}

  void open(std::optional<std::string_view> state) override;
  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t batch_id, BatchResult result) override;
  // Disconnects, so that other members of the group take over. The next poll reconnects.
  void pause() override { consumer_.reset(); }
  void close() override { consumer_.reset(); }

 private:
  struct InFlight {
    std::uint64_t batch_id;
    std::size_t messages;
  };

  [[nodiscard]] bool has_read_everything() const;
  Consumer& connected();
  void fetch(const PollRequest& request);
  void prepare_copies();
  AppendResult append(const Message& message, std::uint32_t partitions, SourceWriter& writer);

  Config settings_;
  Context& context_;
  const bool is_one_off_ = context_.is_one_off();
  Positions positions_;
  Gaps gaps_{settings_, positions_, context_};
  std::unique_ptr<Consumer> consumer_;
  std::optional<TopicCopier> copier_;  // if the routed topics are copies of the Kafka topics
  std::deque<Message> unacked_;
  std::size_t emitted_ = 0;  // length of the prefix of unacked_ that is in flight
  std::deque<InFlight> in_flight_;
  bool has_stored_state_ = false;
  bool must_store_start_ = false;
  std::vector<Header> headers_;  // reused by append
};

}  // namespace sluice::kafka
