// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/broker/existing_topic.hpp"
#include "runtime/modules/kafka_api/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {

void handle_offset_delete(GroupService service, Call<OffsetDeleteRequest> call) {
  if (call.caller->key.role < http::Role::kAdmin) return call.respond({.error_code = ErrorCode::kGroupAuthorizationFailed});
  with_current_topics(service.broker, std::move(call), [service](Call<OffsetDeleteRequest> ready, const TopicSetPtr& topics) {
    DeleteOffsetsCall removal{.caller = group_caller(ready)};
    OffsetDeleteResponse response;
    PendingErrors errors;
    response.topics.reserve(ready.request.topics.size());
    for (const auto& named : ready.request.topics) {
      const auto topic = find_existing_topic(*topics, *ready.caller, http::Role::kAdmin, named.name);
      response.topics.push_back({.name = named.name});
      auto& results = response.topics.back().partitions;
      results.reserve(named.partitions.size());
      for (const auto& given : named.partitions) {
        results.push_back({given.partition_index, topic ? ErrorCode::kUnknownTopicOrPartition : topic.error().code});
        if (!topic || !(*topic)->partition(given.partition_index)) continue;
        errors.add(results.back().error_code);
        removal.keys.push_back({(*topic)->stored.name, given.partition_index});
      }
    }
    auto reply = [ready = std::move(ready), response = std::move(response), errors](const GroupBatchStatus& result) mutable {
      if (result.error != GroupError::kNone) return ready.respond({.error_code = to_code(result.error)});
      errors.fill(result);
      ready.respond(response);
    };
    service.coordinator.call(&GroupTable::delete_offsets, std::move(removal), std::move(reply));
  });
}

}  // namespace sluice::kafka_api
