// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/kafka/protocol/messages/delete_topics.hpp"
#include "runtime/api/kafka/handlers/handlers.hpp"
#include "runtime/api/kafka/handlers/topic_admin.hpp"

namespace sluice::kafka_api {

void add_delete_topics(Dispatcher& dispatcher, Broker& broker, const TopicAdmin& admin) {
  add_blocking<DeleteTopicsRequest>(dispatcher, broker, [&admin](const Call<DeleteTopicsRequest>& call, const TopicSet& topics) {
    DeleteTopicsResponse response;
    for (const std::string& name : call.request.topic_names) {
      const auto outcome = and_then(find_topic(topics, *call.caller, http::Role::kAdmin, name),
                                    [&](const Topic* topic) { return admin.delete_topic(topic->stored.name); });
      set_outcome(response.responses.emplace_back(name), outcome);
      audit(*call.caller, "DeleteTopics", name, outcome);
    }
    return response;
  });
}

}  // namespace sluice::kafka_api
