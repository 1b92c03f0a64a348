// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/protocol/messages/delete_records.hpp"
#include "core/client/answer.hpp"
#include "runtime/modules/kafka_api/broker/existing_topic.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/handlers/topic_admin.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::int64_t kUpToHighWatermark = -1;

// Returns the new earliest offset. [blocking]
Outcome<Offset> delete_records(const Broker& broker, const LedPartition& led, std::int64_t offset) {
  using Wait = client::Answer<client::OffsetBounds>;
  if (led.topic->stored.options.cleanup == metadata::Cleanup::kCompact) return refuse(ErrorCode::kPolicyViolation);
  if (broker.stop.stop_requested()) return refuse(ErrorCode::kRequestTimedOut);
  auto bounds = Wait::wait(client::kOperationDeadline, [&](auto done) { broker.log.current_bounds(led.ref, std::move(done)); });
  if (!bounds) return std::unexpected(to_refusal(bounds.error()));
  const Offset floor = offset == kUpToHighWatermark ? bounds->end : Offset(static_cast<std::uint64_t>(offset));
  if (floor > bounds->next) return refuse(ErrorCode::kOffsetOutOfRange);
  if (floor <= bounds->first) return bounds->first;
  bounds = Wait::wait(client::kOperationDeadline, [&](auto done) { broker.log.trim(led.ref, floor, std::move(done)); });
  if (!bounds) return std::unexpected(to_refusal(bounds.error()));
  return bounds->first;
}

}  // namespace

void add_delete_records(Dispatcher& dispatcher, Broker& broker) {
  add_blocking<DeleteRecordsRequest>(dispatcher, broker, [&broker](const Call<DeleteRecordsRequest>& call, const TopicSet& topics) {
    DeleteRecordsResponse response;
    for (const auto& wanted : call.request.topics) {
      const auto topic = find_existing_topic(topics, *call.caller, http::Role::kAdmin, wanted.name);
      auto& results = response.topics.emplace_back(wanted.name).partitions;
      Outcome<void> outcome;
      for (const auto& partition : wanted.partitions) {
        const auto first = and_then(find_led_partition(broker, topic, partition.partition_index, -1),
                                    [&](const LedPartition& led) { return delete_records(broker, led, partition.offset); });
        results.push_back({partition.partition_index, first ? static_cast<std::int64_t>(first->value()) : -1,
                           first ? ErrorCode::kNone : first.error().code});
        if (!first) outcome = std::unexpected(first.error());
      }
      audit(*call.caller, "DeleteRecords", wanted.name, outcome);
    }
    return response;
  });
}

}  // namespace sluice::kafka_api
