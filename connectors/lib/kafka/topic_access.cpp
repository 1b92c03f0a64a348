// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/kafka/topic_access.hpp"

#include <dlfcn.h>

#include <algorithm>
#include <span>

namespace sluice::kafka {
namespace {

constexpr int kDescribeTimeoutMs = 3000;
constexpr int kDescribePollMs = 100;

// Functions of librdkafka 2.3. They are looked up at run time, so that one build of the plugins runs with any version from 2.0 on.
struct DescribeTopicsApi {
  template <typename Signature>
  Signature* find(const char* symbol) {
    void* function = dlsym(RTLD_DEFAULT, symbol);
    complete = complete && function != nullptr;
    return reinterpret_cast<Signature*>(function);
  }
  struct Collection;
  struct Description;
  using NewCollection = Collection*(const char**, std::size_t);
  using DestroyCollection = void(Collection*);
  using IncludeOperations = rd_kafka_error_t*(rd_kafka_AdminOptions_t*, int);
  using Describe = void(rd_kafka_t*, const Collection*, const rd_kafka_AdminOptions_t*, rd_kafka_queue_t*);
  using Topics = const Description**(const rd_kafka_event_t*, std::size_t*);
  using Name = const char*(const Description*);
  using Operations = const rd_kafka_AclOperation_t*(const Description*, std::size_t*);

  bool complete = true;
  NewCollection* new_collection = find<NewCollection>("rd_kafka_TopicCollection_of_topic_names");
  DestroyCollection* destroy_collection = find<DestroyCollection>("rd_kafka_TopicCollection_destroy");
  IncludeOperations* include_operations = find<IncludeOperations>("rd_kafka_AdminOptions_set_include_authorized_operations");
  Describe* describe = find<Describe>("rd_kafka_DescribeTopics");
  Topics* topics = find<Topics>("rd_kafka_DescribeTopics_result_topics");
  Name* name = find<Name>("rd_kafka_TopicDescription_name");
  Operations* operations = find<Operations>("rd_kafka_TopicDescription_authorized_operations");
};

struct TopicIdApi : DescribeTopicsApi {
  struct Uuid;
  using Id = const Uuid*(const Description*);
  using Bits = std::int64_t(const Uuid*);

  Id* id = find<Id>("rd_kafka_TopicDescription_topic_id");
  Bits* low_bits = find<Bits>("rd_kafka_Uuid_least_significant_bits");
};

// Visits nothing if the request fails.
void describe_topics(const DescribeTopicsApi& api, Client& client, const std::set<std::string>& topics, bool with_operations,
                     const Context& context, const std::function<void(const DescribeTopicsApi::Description*)>& visit) {
  if (topics.empty() || !api.complete) return;
  const Handle<rd_kafka_queue_t> results(rd_kafka_queue_new(client.get()));
  std::vector<const char*> names;
  names.reserve(topics.size());
  for (const std::string& topic : topics) names.push_back(topic.c_str());
  rd_kafka_AdminOptions_t* options = rd_kafka_AdminOptions_new(client.get(), RD_KAFKA_ADMIN_OP_ANY);
  rd_kafka_AdminOptions_set_request_timeout(options, kDescribeTimeoutMs, nullptr, 0);
  const Handle<rd_kafka_error_t> ignored(api.include_operations(options, with_operations ? 1 : 0));
  auto* collection = api.new_collection(names.data(), names.size());
  api.describe(client.get(), collection, options, results.get());
  api.destroy_collection(collection);
  rd_kafka_AdminOptions_destroy(options);
  Handle<rd_kafka_event_t> result;
  while (!result) {
    context.throw_if_cancelled();
    result.reset(rd_kafka_queue_poll(results.get(), kDescribePollMs));
  }
  if (rd_kafka_event_error(result.get()) != RD_KAFKA_RESP_ERR_NO_ERROR) return;
  std::size_t count = 0;
  const auto** descriptions = api.topics(result.get(), &count);
  for (const auto* topic : std::span(descriptions, count)) visit(topic);
}

}  // namespace

std::vector<std::string> find_forbidden_topics(Client& client, const std::set<std::string>& topics, rd_kafka_AclOperation_t operation,
                                               const Context& context) {
  std::vector<std::string> forbidden;
  const DescribeTopicsApi api;
  describe_topics(api, client, topics, /*with_operations=*/true, context, [&](const DescribeTopicsApi::Description* topic) {
    std::size_t size = 0;
    const rd_kafka_AclOperation_t* first = api.operations(topic, &size);
    // An empty list is no answer: a user who can see the topic may at least describe it.
    if (size > 0 && std::ranges::count(std::span(first, size), operation) == 0) forbidden.emplace_back(api.name(topic));
  });
  return forbidden;
}

std::map<std::string, std::int64_t> find_topic_ids(Client& client, const std::set<std::string>& topics, const Context& context) {
  std::map<std::string, std::int64_t> ids;
  static const TopicIdApi kApi;
  describe_topics(kApi, client, topics, /*with_operations=*/false, context, [&](const DescribeTopicsApi::Description* topic) {
    const auto bits = static_cast<std::uint64_t>(kApi.low_bits(kApi.id(topic)));
    if (bits != 0) ids[kApi.name(topic)] = static_cast<std::int64_t>(bits % INT32_MAX) + 1;
  });
  return ids;
}

}  // namespace sluice::kafka
