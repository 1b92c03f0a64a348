// SPDX-License-Identifier: Apache-2.0
// The requests that ask one broker about its own replicas.
#include <set>

#include "core/client/inspector.hpp"
#include "runtime/modules/kafka_api/broker/pending_response.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_log_dirs.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_producers.hpp"

namespace sluice::kafka_api {
namespace {

// By topic. Naming a partition twice must not double the work or the response.
using WantedPartitions = std::map<std::string, std::set<std::int32_t>, std::less<>>;

constexpr std::int64_t kSizeUnknown = -1;

// Kafka leaves out a replica that it cannot open.
void send_known_sizes(const Call<DescribeLogDirsRequest>& call, DescribeLogDirsResponse response) {
  auto& topics = response.results.front().topics;
  for (auto& topic : topics) std::erase_if(topic.partitions, [](const auto& one) { return one.partition_size == kSizeUnknown; });
  std::erase_if(topics, [](const auto& topic) { return topic.partitions.empty(); });
  call.respond(response);
}

void describe_log_dirs(const Broker& broker, Call<DescribeLogDirsRequest> call, const TopicSet& topics) {
  WantedPartitions wanted;
  const bool wants_all = !call.request.topics;
  if (!wants_all) {
    for (const auto& topic : *call.request.topics) wanted[topic.topic].insert(topic.partitions.begin(), topic.partitions.end());
  }
  const client::Inspector inspector(broker.log);
  const client::DiskUsage disk = inspector.disk();
  const auto pending = std::make_shared<PendingResponse<DescribeLogDirsRequest>>(std::move(call), send_known_sizes);
  auto& directory = pending->response.results.emplace_back(ErrorCode::kNone, disk.data_dir);
  if (disk.total_bytes != 0) {
    directory.total_bytes = static_cast<std::int64_t>(disk.total_bytes);
    directory.usable_bytes = static_cast<std::int64_t>(disk.free_bytes);
  }
  // The completions hold references, so neither list may move its elements.
  directory.topics.reserve(topics.by_name.size());
  for (const auto& [name, topic] : topics.by_name) {
    const auto named = wanted.find(name);
    if (!pending->call.caller->key.may_use(topic.stored.name.stream) || (!wants_all && named == wanted.end())) continue;
    auto& results = directory.topics.emplace_back(name).partitions;
    results.reserve(topic.stored.groups.size());
    for (std::int32_t index = 0; const auto partition = topic.partition(index); ++index) {
      if (!wants_all && !named->second.contains(index)) continue;
      inspector.size(*partition, [pending, &out = results.emplace_back(index, kSizeUnknown)](const Result<std::uint64_t>& size) {
        if (size) out.partition_size = static_cast<std::int64_t>(*size);
      });
    }
  }
}

using PartitionProducers = DescribeProducersResponse::TopicResponse::PartitionResponse;

void set_producers(PartitionProducers& out, const Result<std::vector<client::ProducerStatus>>& producers) {
  out.error_code = producers ? ErrorCode::kNone : to_refusal(producers.error()).code;
  if (!producers) return;
  for (const auto& [id, epoch, last_sequence, last_write, transaction_start] : *producers) {
    const std::int64_t start = transaction_start ? static_cast<std::int64_t>(transaction_start->value()) : -1;
    out.active_producers.push_back({id, epoch, last_sequence, last_write.value() / 1000, /*coordinator_epoch=*/-1, start});
  }
}

void describe_producers(const Broker& broker, Call<DescribeProducersRequest> call, const TopicSet& topics) {
  WantedPartitions wanted;
  for (const auto& topic : call.request.topics) wanted[topic.name].insert(topic.partition_indexes.begin(), topic.partition_indexes.end());
  const auto pending = std::make_shared<PendingResponse<DescribeProducersRequest>>(std::move(call));
  // The completions hold references, so neither list may move its elements.
  pending->response.topics.reserve(wanted.size());
  for (const auto& [name, indexes] : wanted) {
    const auto topic = find_topic(topics, *pending->call.caller, http::Role::kReadOnly, name);
    auto& results = pending->response.topics.emplace_back(name).partitions;
    results.reserve(indexes.size());
    for (const std::int32_t index : indexes) {
      const auto partition = topic ? (*topic)->partition(index) : std::nullopt;
      if (!partition) {
        results.push_back({index, topic ? ErrorCode::kUnknownTopicOrPartition : topic.error().code});
        continue;
      }
      PartitionProducers& out = results.emplace_back(index, ErrorCode::kNotLeaderOrFollower);
      client::Inspector(broker.log).producers(*partition, [pending, &out](const auto& producers) { set_producers(out, producers); });
    }
  }
}

}  // namespace

void add_describe_replicas(Dispatcher& dispatcher, Broker& broker) {
  add_with_topics<DescribeLogDirsRequest>(
      dispatcher, broker, [&broker](auto call, const TopicSetPtr& topics) { describe_log_dirs(broker, std::move(call), *topics); });
  add_with_topics<DescribeProducersRequest>(
      dispatcher, broker, [&broker](auto call, const TopicSetPtr& topics) { describe_producers(broker, std::move(call), *topics); });
}

}  // namespace sluice::kafka_api
