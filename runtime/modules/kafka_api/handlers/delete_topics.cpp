// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/protocol/messages/delete_topics.hpp"
#include "runtime/modules/kafka_api/broker/existing_topic.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/handlers/topic_admin.hpp"

namespace sluice::kafka_api {
namespace {

using TopicToDelete = std::pair<std::optional<std::string>, Uuid>;

Outcome<std::string> name_to_delete(const TopicToDelete& wanted, int mentions, const Caller& caller, const TopicSet& topics) {
  const auto& [given_name, id] = wanted;
  if (mentions > 1) return refuse(ErrorCode::kInvalidRequest, "the request names the topic twice");
  if (given_name) return *given_name;
  for (const auto& [name, topic] : topics.by_name) {
    if (topic.id == id && caller.key.may_use(topic.stored.name.stream)) return name;
  }
  return refuse(ErrorCode::kUnknownTopicId, "no topic has this id");
}

}  // namespace

void add_delete_topics(Dispatcher& dispatcher, Broker& broker, const TopicAdmin& admin) {
  add_blocking<DeleteTopicsRequest>(dispatcher, broker, [&admin](const Call<DeleteTopicsRequest>& call, const TopicSet& topics) {
    DeleteTopicsResponse response;
    std::map<TopicToDelete, int> wanted_topics;
    for (const auto& topic : call.request.topics) {  // from version 6
      if (topic.name.has_value() != (topic.topic_id != Uuid())) {
        ++wanted_topics[{topic.name, topic.topic_id}];
      } else {
        response.responses.push_back({topic.name, topic.topic_id, ErrorCode::kInvalidRequest, "give either the topic's name or its id"});
      }
    }
    for (const std::string& name : call.request.topic_names) ++wanted_topics[{name, Uuid()}];
    for (const auto& [wanted, mentions] : wanted_topics) {
      auto& result = response.responses.emplace_back(wanted.first, wanted.second);
      const auto name = name_to_delete(wanted, mentions, *call.caller, topics);
      if (!name) {
        set_outcome(result, std::unexpected(name.error()));
        continue;
      }
      result.name = *name;
      const auto outcome = and_then(find_existing_topic(topics, *call.caller, http::Role::kAdmin, *name), [&](const Topic* topic) {
        result.topic_id = topic->id;
        return admin.delete_topic(topic->stored.name);
      });
      set_outcome(result, outcome);
      audit(*call.caller, "DeleteTopics", *name, outcome);
    }
    return response;
  });
}

}  // namespace sluice::kafka_api
