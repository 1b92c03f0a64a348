// SPDX-License-Identifier: Apache-2.0
#include <set>

#include <fmt/format.h>

#include "runtime/base/text.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/handlers/topic_admin.hpp"
#include "runtime/modules/kafka_api/handlers/topic_configs.hpp"
#include "runtime/modules/kafka_api/protocol/messages/create_topics.hpp"

namespace sluice::kafka_api {
namespace {

// Every member stores every partition, so the replication factor and the assignments say only how many partitions there are.
Outcome<client::TopicOptions> requested_options(const Broker& broker, const CreateTopicsRequest::CreatableTopic& wanted) {
  if (!wanted.assignments.empty() && (wanted.num_partitions != -1 || wanted.replication_factor != -1))
    return refuse(ErrorCode::kInvalidRequest, "with assignments, the number of partitions and the replication factor must be -1");
  std::set<std::int32_t> assigned;
  for (const auto& one : wanted.assignments) {
    if (one.partition_index < 0 || one.partition_index >= std::ssize(wanted.assignments) || !assigned.insert(one.partition_index).second)
      return refuse(ErrorCode::kInvalidReplicaAssignment, "the assignments must name the partitions from 0, each once");
  }
  if (wanted.replication_factor == 0 || wanted.replication_factor < -1)
    return refuse(ErrorCode::kInvalidReplicationFactor, "the replication factor must be positive, or -1");
  client::TopicOptions options = default_topic_options(broker.options);
  const std::int64_t count = wanted.assignments.empty() ? wanted.num_partitions : std::ssize(wanted.assignments);
  if (count != -1 && (count < 1 || count > client::kPartitionsMax))
    return refuse(ErrorCode::kInvalidPartitions, fmt::format("a topic has 1 to {} partitions", client::kPartitionsMax));
  if (count != -1) options.partitions = narrow<std::uint32_t>(count);
  for (const auto& config : wanted.configs) {
    if (!config.value) return refuse(ErrorCode::kInvalidConfig, fmt::format("the topic config `{}` is null", clean_text(config.name, 100)));
    if (auto set = set_config(options, config.name, *config.value); !set) return std::unexpected(std::move(set).error());
  }
  if (const auto valid = metadata::check_kafka_configs(options); !valid) return refuse(ErrorCode::kInvalidConfig, valid.error().message());
  return options;
}

Outcome<void> create_requested(const Broker& broker, const Call<CreateTopicsRequest>& call, const TopicSet& topics,
                               const CreateTopicsRequest::CreatableTopic& wanted, CreateTopicsResponse::CreatableTopicResult& result) {
  const auto existing = find_topic(topics, *call.caller, http::Role::kAdmin, wanted.name);
  if (existing) return refuse(ErrorCode::kTopicAlreadyExists, fmt::format("the topic `{}` already exists", wanted.name));
  if (existing.error().code != ErrorCode::kUnknownTopicOrPartition) return std::unexpected(existing.error());
  auto options = requested_options(broker, wanted);
  if (!options) return std::unexpected(options.error());
  if (!call.request.validate_only) {
    const client::TopicName name = *to_sluice_name(wanted.name);
    if (auto created = create_topic(broker, name, *options); !created) return created;
    if (const auto info = broker.client.describe_topic(name)) {
      result.topic_id = topic_id(broker.log.cluster_id(), info->incarnation);
      log_unmet_configs(broker, *info, *options, {});
      options = info->options;  // feature level 2 stores less than was asked for
    }
  }
  result.num_partitions = narrow<std::int32_t>(options->partitions);
  result.replication_factor = narrow<std::int16_t>(broker.log.members().reachable.size());
  for (const ConfigValue& config : describe_configs(broker, *options))
    result.configs->push_back({config.name, config.value, config.read_only, std::to_underlying(config.source)});
  return {};
}

}  // namespace

void add_create_topics(Dispatcher& dispatcher, Broker& broker) {
  add_blocking<CreateTopicsRequest>(dispatcher, broker, [&broker](const Call<CreateTopicsRequest>& call, const TopicSet& topics) {
    CreateTopicsResponse response;
    for (const auto& [item, once] : distinct_topics(call.request.topics)) {
      const auto& wanted = *item;
      auto& result = response.topics.emplace_back(wanted.name);
      result.configs.emplace();
      const auto outcome = once ? create_requested(broker, call, topics, wanted, result) : once;
      set_outcome(result, outcome);
      if (!call.request.validate_only) audit(*call.caller, "CreateTopics", wanted.name, outcome);
    }
    return response;
  });
}

}  // namespace sluice::kafka_api
