// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/handlers/committed_in_gaps.hpp"
#include "runtime/modules/kafka_api/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {
namespace {

using FetchedTopic = OffsetFetchResponse::OffsetFetchResponseTopic;
using FetchedOffset = FetchedTopic::OffsetFetchResponsePartition;

FetchedOffset no_offset(std::int32_t partition, ErrorCode error) {
  return {.partition_index = partition, .committed_offset = -1, .metadata = "", .error_code = error};
}

FetchedOffset stored_offset(std::int32_t partition, const CommittedOffset& value) {
  // A restore lowers the leader epochs. With the stored one, the Java consumer would ignore all metadata as stale.
  return {partition, value.offset, /*committed_leader_epoch=*/-1, value.metadata, ErrorCode::kNone};
}

// The offset does not belong to a deleted topic of the same name. A newer incarnation was created after the catalog was read.
bool applies_to(const CommittedOffset& value, const Topic* topic) {
  return topic != nullptr && value.incarnation >= topic->stored.incarnation;
}

std::vector<FetchedTopic> all_offsets(const GroupOffsets& offsets, const TopicSet& topics) {
  std::vector<FetchedTopic> fetched;
  for (const auto& [key, value] : offsets) {
    const auto name = to_kafka_name(key.topic);
    if (!name || !applies_to(value, topics.find(*name))) continue;
    if (fetched.empty() || fetched.back().name != *name) fetched.push_back({.name = *name});
    fetched.back().partitions.push_back(stored_offset(key.partition, value));
  }
  return fetched;
}

// Each partition repeats the group's error, because an offset of -1 without one makes a consumer reset its position.
std::vector<FetchedTopic> named_offsets(const Call<OffsetFetchRequest>& call, const DescribeResult& result, const TopicSet& topics) {
  std::vector<FetchedTopic> fetched;
  std::set<OffsetKey> seen;
  const GroupOffsets& offsets = result.group.offsets;
  for (const auto& named : *call.request.topics) {
    const auto topic = find_topic(topics, *call.caller, http::Role::kReadOnly, named.name);
    const bool forbidden = !topic && topic.error().code == ErrorCode::kTopicAuthorizationFailed;
    const ErrorCode error = forbidden ? topic.error().code : to_code(result.error);
    fetched.push_back({.name = named.name});
    for (const std::int32_t partition : named.partition_indexes) {
      const auto stored = topic ? offsets.find({(*topic)->stored.name, partition}) : offsets.end();
      if (stored == offsets.end() || !applies_to(stored->second, *topic)) {
        fetched.back().partitions.push_back(no_offset(partition, error));
      } else if (seen.insert(stored->first).second) {  // repeating a partition must not multiply its metadata
        fetched.back().partitions.push_back(stored_offset(partition, stored->second));
      }
    }
  }
  return fetched;
}

// [blocking]
DescribeResult sink_offsets(const Broker& broker, const Caller& caller, const std::string& sink) {
  if (!scope_of(caller).all) return {.error = GroupError::kGroupAuthorizationFailed};
  const auto topics = broker.client.list_topics();
  if (!topics) return {.error = GroupError::kCoordinatorNotAvailable};
  DescribeResult result;
  for (const client::TopicInfo& topic : *topics) {
    for (const client::PartitionInfo& partition : topic.partitions) {
      const auto found = std::ranges::find(partition.consumers, sink, &client::PartitionInfo::Consumer::group);
      if (found == partition.consumers.end()) continue;
      result.group.offsets[{topic.name, narrow<std::int32_t>(partition.index.value())}] = {
          .incarnation = topic.incarnation, .offset = narrow<std::int64_t>(found->committed_next.value())};
    }
  }
  return result;
}

// The client retries until the transaction has ended.
void hide_unstable_offsets(std::vector<FetchedTopic>& fetched, const std::set<OffsetKey>& unstable, const TopicSet& topics) {
  for (FetchedTopic& named : fetched) {
    const Topic* topic = topics.find(named.name);
    for (FetchedOffset& offset : named.partitions) {
      if (topic != nullptr && offset.error_code == ErrorCode::kNone && unstable.contains({topic->stored.name, offset.partition_index}))
        offset = no_offset(offset.partition_index, ErrorCode::kUnstableOffsetCommit);
    }
  }
}

void respond_with_offsets(const Broker& broker, const TopicSetPtr& topics, const Call<OffsetFetchRequest>& call,
                          const DescribeResult& result) {
  auto fetched = call.request.topics ? named_offsets(call, result, *topics) : all_offsets(result.group.offsets, *topics);
  if (call.request.require_stable) hide_unstable_offsets(fetched, result.unstable, *topics);
  respond_without_gaps(broker, topics, call, {.topics = std::move(fetched), .error_code = to_code(result.error)});
}

}  // namespace

void handle_offset_fetch(GroupService service, Call<OffsetFetchRequest> call) {
  with_current_topics(service.broker, std::move(call), [service](Call<OffsetFetchRequest> ready, const TopicSetPtr& topics) {
    if (auto sink = service.sinks.sink_of(ready.request.group_id)) {
      return service.broker.run_blocking([&broker = service.broker, topics, ready = std::move(ready), sink = *std::move(sink)] {
        respond_with_offsets(broker, topics, ready, sink_offsets(broker, *ready.caller, sink));
      });
    }
    GroupCaller caller = group_caller(ready);
    service.coordinator.call(&GroupTable::fetch_offsets, std::move(caller),
                             [&broker = service.broker, topics, ready = std::move(ready)](const DescribeResult& result) {
                               respond_with_offsets(broker, topics, ready, result);
                             });
  });
}

}  // namespace sluice::kafka_api
