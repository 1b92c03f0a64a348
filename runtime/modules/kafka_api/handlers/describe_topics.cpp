// SPDX-License-Identifier: Apache-2.0
#include <set>

#include "runtime/modules/kafka_api/broker/operations.hpp"
#include "runtime/modules/kafka_api/handlers/cluster_view.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_topic_partitions.hpp"
#include "runtime/modules/kafka_api/protocol/messages/list_config_resources.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::int32_t kPagePartitionsMax = 2000;

enum class ListedResource : std::int8_t { kTopic = 2, kBroker = 4, kBrokerLogger = 8, kClientMetrics = 16, kGroup = 32 };

std::set<std::string> visible_topic_names(const TopicSet& topics, const Caller& caller) {
  std::set<std::string> names;
  for (const auto& [name, topic] : topics.by_name) {
    if (caller.key.may_use(topic.stored.name.stream)) names.insert(names.end(), name);
  }
  return names;
}

// One page of partitions, in the order of the topics' names.
DescribeTopicPartitionsResponse describe_page(const Broker& broker, const Call<DescribeTopicPartitionsRequest>& call,
                                              const TopicSet& topics) {
  const DescribeTopicPartitionsRequest& request = call.request;
  std::set<std::string> names = request.topics.empty() ? visible_topic_names(topics, *call.caller) : std::set<std::string>();
  for (const auto& wanted : request.topics) names.insert(wanted.name);
  const auto cursor = request.cursor.value_or(DescribeTopicPartitionsRequest::Cursor());
  DescribeTopicPartitionsResponse response;
  if (cursor.partition_index < 0 || (request.cursor && !request.topics.empty() && !names.contains(cursor.topic_name))) {
    for (const auto& wanted : request.topics) response.topics.push_back({ErrorCode::kInvalidRequest, wanted.name});
    return response;
  }
  ClusterView view(broker, *call.caller);
  std::int32_t left = std::clamp(request.response_partition_limit, 1, kPagePartitionsMax);
  for (auto name = names.lower_bound(cursor.topic_name); name != names.end() && !response.next_cursor; ++name) {
    if (left == 0) {
      response.next_cursor = {*name, 0};
      break;
    }
    const auto topic = find_topic(topics, *call.caller, http::Role::kReadOnly, *name);
    auto& out = response.topics.emplace_back(topic ? ErrorCode::kNone : topic.error().code, *name);
    if (out.error_code != ErrorCode::kTopicAuthorizationFailed) out.topic_authorized_operations = topic_operations(*call.caller);
    if (!topic) continue;
    out.topic_id = (*topic)->id;
    std::int32_t index = *name == cursor.topic_name ? cursor.partition_index : 0;
    for (; left > 0 && (*topic)->partition(index); ++index, --left) {
      auto& partition = out.partitions.emplace_back();
      view.describe(**topic, narrow<std::size_t>(index), partition);
      partition.eligible_leader_replicas.emplace();
      partition.last_known_elr.emplace();
    }
    if ((*topic)->partition(index)) response.next_cursor = {*name, index};
  }
  return response;
}

// Only topics and brokers have configs.
ListConfigResourcesResponse list_config_resources(const Broker& broker, const Call<ListConfigResourcesRequest>& call,
                                                  const TopicSet& topics) {
  std::set<ListedResource> types;
  for (const std::int8_t type : call.request.resource_types) types.insert(static_cast<ListedResource>(type));
  if (call.version > 0 && types.empty()) types = {ListedResource::kTopic, ListedResource::kBroker};
  ListConfigResourcesResponse response;
  for (const ListedResource type : types) {
    const auto add = [&](const std::string& name) { response.config_resources.push_back({name, static_cast<std::int8_t>(type)}); };
    if (type == ListedResource::kTopic) {
      std::ranges::for_each(visible_topic_names(topics, *call.caller), add);
    } else if (type == ListedResource::kBroker) {
      for (const ClusterView::Member& member : ClusterView(broker, *call.caller).members()) {
        if (member.is_up) add(std::to_string(member.id));
      }
    } else if (type != ListedResource::kBrokerLogger && type != ListedResource::kClientMetrics && type != ListedResource::kGroup) {
      return {.error_code = ErrorCode::kUnsupportedVersion};
    }
  }
  return response;
}

}  // namespace

void add_describe_topics(Dispatcher& dispatcher, Broker& broker) {
  add_with_topics<DescribeTopicPartitionsRequest>(
      dispatcher, broker, [&broker](const auto& call, const TopicSetPtr& topics) { call.respond(describe_page(broker, call, *topics)); });
  add_with_topics<ListConfigResourcesRequest>(dispatcher, broker, [&broker](const auto& call, const TopicSetPtr& topics) {
    call.respond(list_config_resources(broker, call, *topics));
  });
}

}  // namespace sluice::kafka_api
