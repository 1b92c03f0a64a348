// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/protocol/messages/offset_for_leader_epoch.hpp"
#include "runtime/modules/kafka_api/broker/existing_topic.hpp"
#include "runtime/modules/kafka_api/broker/pending_response.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"

namespace sluice::kafka_api {
namespace {

// Offsets are never reused, so no epoch was truncated: each ends after the log's last record.
void find_epoch_ends(Broker& broker, Call<OffsetForLeaderEpochRequest> call, const TopicSet& topics) {
  const auto pending = std::make_shared<PendingResponse<OffsetForLeaderEpochRequest>>(std::move(call));
  pending->response.topics.reserve(pending->call.request.topics.size());
  for (const auto& wanted : pending->call.request.topics) {
    const auto topic = find_existing_topic(topics, *pending->call.caller, http::Role::kReadOnly, wanted.topic);
    auto& results = pending->response.topics.emplace_back(wanted.topic).partitions;
    results.reserve(wanted.partitions.size());
    for (const auto& partition : wanted.partitions) {
      const auto led = find_led_partition(broker, topic, partition.partition, partition.current_leader_epoch);
      auto& result = results.emplace_back(led ? ErrorCode::kNotLeaderOrFollower : led.error().code, partition.partition);
      if (!led) continue;
      broker.log.current_bounds(led->ref,
                                [held = pending, &result, epoch = partition.leader_epoch](Result<client::OffsetBounds> bounds) mutable {
                                  const auto released = std::move(held);
                                  result.error_code = bounds ? ErrorCode::kNone : to_refusal(bounds.error()).code;
                                  if (!bounds) return;
                                  result.leader_epoch = epoch;
                                  result.end_offset = static_cast<std::int64_t>(bounds->end.value());
                                });
    }
  }
}

}  // namespace

void add_offset_for_leader_epoch(Dispatcher& dispatcher, Broker& broker) {
  add_with_topics<OffsetForLeaderEpochRequest>(
      dispatcher, broker, [&broker](auto call, const TopicSetPtr& topics) { find_epoch_ends(broker, std::move(call), *topics); });
}

}  // namespace sluice::kafka_api
