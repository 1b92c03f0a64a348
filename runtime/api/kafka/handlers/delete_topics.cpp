// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/kafka/protocol/messages/delete_topics.hpp"
#include "runtime/api/kafka/handlers/handlers.hpp"
#include "runtime/api/kafka/handlers/topic_admin.hpp"

namespace sluice::kafka_api {
namespace {

Outcome<std::string> name_to_delete(const DeleteTopicsRequest::DeleteTopicState& wanted, const Caller& caller, const TopicSet& topics) {
  if (wanted.name && wanted.topic_id != Uuid()) return refuse(ErrorCode::kInvalidRequest, "give the topic's name or its id, not both");
  if (wanted.name) return *wanted.name;
  for (const auto& [name, topic] : topics.by_name) {
    if (topic.id == wanted.topic_id && caller.key.may_use(topic.stored.name.stream)) return name;
  }
  return refuse(ErrorCode::kUnknownTopicId, "no topic has this id");
}

}  // namespace

void add_delete_topics(Dispatcher& dispatcher, Broker& broker, const TopicAdmin& admin) {
  add_blocking<DeleteTopicsRequest>(dispatcher, broker, [&admin](const Call<DeleteTopicsRequest>& call, const TopicSet& topics) {
    DeleteTopicsResponse response;
    auto wanted_topics = call.request.topics;  // from version 6
    for (const std::string& name : call.request.topic_names) wanted_topics.push_back({.name = name});
    for (const auto& wanted : wanted_topics) {
      const auto name = name_to_delete(wanted, *call.caller, topics);
      if (!name) {
        set_outcome(response.responses.emplace_back(wanted.name, wanted.topic_id), std::unexpected(name.error()));
        continue;
      }
      const auto outcome = and_then(find_topic(topics, *call.caller, http::Role::kAdmin, *name),
                                    [&](const Topic* topic) { return admin.delete_topic(topic->stored.name); });
      set_outcome(response.responses.emplace_back(*name, wanted.topic_id), outcome);
      audit(*call.caller, "DeleteTopics", *name, outcome);
    }
    return response;
  });
}

}  // namespace sluice::kafka_api
