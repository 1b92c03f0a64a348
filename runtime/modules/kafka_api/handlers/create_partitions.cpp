// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "runtime/modules/kafka_api/broker/existing_topic.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/handlers/topic_admin.hpp"
#include "runtime/modules/kafka_api/protocol/messages/create_partitions.hpp"

namespace sluice::kafka_api {

void add_create_partitions(Dispatcher& dispatcher, Broker& broker, const TopicAdmin& admin) {
  add_blocking<CreatePartitionsRequest>(dispatcher, broker, [&admin](const Call<CreatePartitionsRequest>& call, const TopicSet& topics) {
    CreatePartitionsResponse response;
    for (const auto& [item, once] : distinct_topics(call.request.topics)) {
      const auto& wanted = *item;
      const auto found = once ? find_existing_topic(topics, *call.caller, http::Role::kAdmin, wanted.name) : std::unexpected(once.error());
      const auto outcome = and_then(found, [&](const Topic* topic) -> Outcome<void> {
        const std::size_t current = topic->stored.groups.size();
        if (std::cmp_less_equal(wanted.count, current) || std::cmp_greater(wanted.count, client::kPartitionsMax)) {
          return refuse(
              ErrorCode::kInvalidPartitions,
              fmt::format("the topic has {} partitions; the new count must be higher, and at most {}", current, client::kPartitionsMax));
        }
        if (wanted.assignments && std::cmp_not_equal(wanted.assignments->size() + current, wanted.count))
          return refuse(ErrorCode::kInvalidReplicaAssignment, "the request needs one assignment for each new partition, or none");
        return admin.add_partitions(topic->stored.name, wanted.count, call.request.validate_only);
      });
      set_outcome(response.results.emplace_back(wanted.name), outcome);
      if (!call.request.validate_only) audit(*call.caller, "CreatePartitions", wanted.name, outcome);
    }
    return response;
  });
}

}  // namespace sluice::kafka_api
