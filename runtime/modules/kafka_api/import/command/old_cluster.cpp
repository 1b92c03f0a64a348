// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/import/command/old_cluster.hpp"

#include <array>

#include <fmt/format.h>

#include "core/base/parse_number.hpp"
#include "runtime/modules/kafka_api/import/command/client_settings.hpp"
#include "runtime/modules/kafka_api/import/command/errc.hpp"

namespace sluice::app {
namespace {

using store::kafka::Handle;
using store::kafka::rd;

constexpr std::size_t kOldItemsPerRequest = 500;
constexpr int kScramNonceFixedIn = 0x02060100;
constexpr auto kKafkaInternalTopics = std::to_array<std::string_view>(
    {"__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata", "__remote_log_metadata"});

std::unexpected<Error> old_failure(const store::kafka::Client& client, std::string_view action, rd_kafka_resp_err_t code) {
  return fail(old_cluster_error(client.connection().error(action, code)));
}

// `send` takes the request's options and the queue for its reply.
template <typename Send>
Result<Handle<rd_kafka_event_t>> ask_old_cluster(const store::kafka::Client& client, std::string_view action, Send send) {
  const Handle<rd_kafka_AdminOptions_t> options(rd().AdminOptions_new(client.get(), RD_KAFKA_ADMIN_OP_ANY));
  rd().AdminOptions_set_request_timeout(options.get(), store::kafka::kRequestTimeoutMs, nullptr, 0);
  const Handle<rd_kafka_queue_t> queue = client.new_queue();
  send(options.get(), queue.get());
  auto reply = client.await(queue.get(), action);
  if (!reply) return fail(old_cluster_error(reply.error()));
  return reply;
}

Result<OldConfigs> old_configs_of(const store::kafka::Client& client, const rd_kafka_ConfigResource_t* resource) {
  if (const auto code = rd().ConfigResource_error(resource)) return old_failure(client, "read the topic's configs", code);
  std::size_t count = 0;
  const rd_kafka_ConfigEntry_t** entries = rd().ConfigResource_configs(resource, &count);
  OldConfigs configs;
  for (const auto* entry : std::span(entries, count)) {
    const bool is_own = rd().ConfigEntry_source(entry) == RD_KAFKA_CONFIG_SOURCE_DYNAMIC_TOPIC_CONFIG;
    if (const char* value = rd().ConfigEntry_value(entry)) (is_own ? configs.own : configs.inherited)[rd().ConfigEntry_name(entry)] = value;
  }
  return configs;
}

Result<std::vector<std::int64_t>> list_old_offsets(const store::kafka::Client& client, std::span<const TopicPartition> partitions,
                                                   std::int64_t at) {
  store::kafka::PartitionList list;
  for (const TopicPartition& partition : partitions) list.add(partition, at);
  auto code = store::kafka::first_error(rd().offsets_for_times(client.get(), list.get(), store::kafka::kRequestTimeoutMs), list.get());
  std::vector<std::int64_t> offsets;
  for (const auto& item : store::kafka::items_of(list.get())) {
    // librdkafka leaves the request in place for a partition that it did not ask about.
    if (!code && item.offset < 0) code = RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE;
    offsets.push_back(item.offset);
  }
  if (!code) return offsets;
  auto failure = old_failure(client, "list the offsets of the old cluster", code);
  // The client would keep its old list of partitions and leaders for half a minute.
  std::ignore = client.metadata(nullptr);
  return failure;
}

}  // namespace

Error old_cluster_error(const Error& error) {
  // A failed login carries the brokers as context, and may be a broker's passing fault. A missing ACL does not.
  const bool is_denied = error.is(store::kafka::Errc::kAccessDenied) && error.context().empty();
  std::string message = error.message();
  if (message.contains("SCRAM") && rd().version() < kScramNonceFixedIn)
    message += ". SCRAM with Kafka 4 needs librdkafka 2.6.1 or later; run `sluice-librdkafka install`";
  return {is_denied ? ImportErrc::kIncomplete : ImportErrc::kOldCluster, std::move(message)};
}

std::string OldConfigs::value(const std::string& name) const {
  if (const auto found = own.find(name); found != own.end()) return found->second;
  const auto found = inherited.find(name);
  return found == inherited.end() ? std::string() : found->second;
}

std::int64_t OldConfigs::number(const std::string& name) const {
  return parse_number<std::int64_t>(value(name)).value_or(-1);
}

Result<OldCluster> OldCluster::connect(const std::string& brokers, const std::filesystem::path& settings_file) {
  if (!store::kafka::load_library()) return fail(ImportErrc::kSettings, "the import needs librdkafka 2.0.2 or later: install librdkafka1");
  config::KafkaConfig config{.node = "import"};
  if (!settings_file.empty()) {
    SLUICE_TRY(config.properties, read_client_settings(settings_file));
  }
  for (const auto& [name, value] : config.properties) config.secrets.push_back(value);
  config.properties["bootstrap.servers"] = brokers;
  const auto connection = std::make_shared<store::kafka::Connection>(std::move(config));
  const auto open = [&](const char* isolation) -> Result<store::kafka::Client> {
    auto client = store::kafka::Client::open(connection, RD_KAFKA_CONSUMER,
                                             {{"isolation.level", isolation},
                                              {"enable.auto.commit", "false"},
                                              {"enable.auto.offset.store", "false"},
                                              {"auto.offset.reset", "error"},
                                              {"enable.partition.eof", "true"},
                                              {"check.crcs", "true"},
                                              {"fetch.wait.max.ms", "20"},
                                              {"fetch.error.backoff.ms", "100"},
                                              {"fetch.max.bytes", "1048576"},
                                              {"queued.min.messages", "200000"},
                                              {"queued.max.messages.kbytes", "32768"}},
                                             {});
    if (!client) return fail(ImportErrc::kSettings, client.error().message());
    return client;
  };
  SLUICE_TRY(auto committed, open("read_committed"));
  SLUICE_TRY(auto uncommitted, open("read_uncommitted"));
  return OldCluster(connection, std::move(committed), std::move(uncommitted));
}

std::string OldCluster::id() const {
  char* const text = rd().clusterid(committed_.get(), store::kafka::kRequestTimeoutMs);
  if (text == nullptr) return {};
  std::string copy = text;
  rd().mem_free(committed_.get(), text);
  return copy;
}

Result<std::map<std::string, OldTopic>> OldCluster::topics() const {
  const auto reply = committed_.metadata(nullptr);
  if (!reply) return fail(old_cluster_error(reply.error()));
  committed_.connection().set_health({});
  std::map<std::string, OldTopic> found;
  for (const auto& topic : std::span((*reply)->topics, static_cast<std::size_t>((*reply)->topic_cnt))) {
    if (std::ranges::count(kKafkaInternalTopics, topic.topic) > 0) continue;
    OldTopic& old = found[topic.topic];
    old.partitions = static_cast<std::size_t>(topic.partition_cnt);
    if (topic.err) old.error = fmt::format("the old cluster cannot describe it: {}", rd().err2str(topic.err));
    for (const auto& partition : std::span(topic.partitions, old.partitions)) {
      if (partition.leader < 0) old.error = fmt::format("partition {} has no leader in the old cluster", partition.id);
    }
  }
  return found;
}

Result<std::map<std::string, Result<OldConfigs>>> OldCluster::configs(std::span<const std::string> topics) const {
  std::map<std::string, Result<OldConfigs>> found;
  for (std::size_t at = 0; at < topics.size(); at += kOldItemsPerRequest) {
    std::vector<Handle<rd_kafka_ConfigResource_t>> owned;
    std::vector<rd_kafka_ConfigResource_t*> items;
    for (const std::string& name : topics.subspan(at, std::min(kOldItemsPerRequest, topics.size() - at))) {
      items.push_back(owned.emplace_back(rd().ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, name.c_str())).get());
      found.insert_or_assign(name, fail(ImportErrc::kOldCluster, "the old cluster did not return the topic's configs"));
    }
    SLUICE_TRY(const auto reply, ask_old_cluster(committed_, "read the configs of the old cluster", [&](auto* options, auto* queue) {
                 rd().DescribeConfigs(committed_.get(), items.data(), items.size(), options, queue);
               }));
    std::size_t count = 0;
    const rd_kafka_ConfigResource_t** resources = rd().DescribeConfigs_result_resources(reply.get(), &count);
    for (const auto* resource : std::span(resources, count))
      found.insert_or_assign(rd().ConfigResource_name(resource), old_configs_of(committed_, resource));
  }
  return found;
}

Result<std::vector<OldBounds>> OldCluster::bounds(std::span<const TopicPartition> partitions) const {
  std::vector<OldBounds> found;
  for (std::size_t at = 0; at < partitions.size(); at += kOldItemsPerRequest) {
    const auto some = partitions.subspan(at, std::min(kOldItemsPerRequest, partitions.size() - at));
    // In this order, the three ascend although the partition changes.
    SLUICE_TRY(const auto starts, list_old_offsets(committed_, some, RD_KAFKA_OFFSET_BEGINNING));
    SLUICE_TRY(const auto stable_ends, list_old_offsets(committed_, some, RD_KAFKA_OFFSET_END));
    SLUICE_TRY(const auto ends, list_old_offsets(uncommitted_, some, RD_KAFKA_OFFSET_END));
    for (std::size_t i = 0; i < some.size(); ++i) found.push_back({starts[i], stable_ends[i], ends[i]});
  }
  return found;
}

Result<std::map<std::string, bool>> OldCluster::groups() const {
  constexpr std::string_view kAction = "list the groups of the old cluster";
  SLUICE_TRY(const auto reply, ask_old_cluster(committed_, kAction, [&](auto* options, auto* queue) {
               rd().ListConsumerGroups(committed_.get(), options, queue);
             }));
  std::size_t count = 0;
  // The list lacks the groups of each broker that failed.
  const rd_kafka_error_t** errors = rd().ListConsumerGroups_result_errors(reply.get(), &count);
  if (count > 0) return old_failure(committed_, kAction, rd().error_code(*errors));
  const rd_kafka_ConsumerGroupListing_t** listed = rd().ListConsumerGroups_result_valid(reply.get(), &count);
  std::map<std::string, bool> found;
  for (const auto* group : std::span(listed, count))
    found[rd().ConsumerGroupListing_group_id(group)] = rd().ConsumerGroupListing_state(group) == RD_KAFKA_CONSUMER_GROUP_STATE_STABLE;
  return found;
}

Result<std::set<std::string>> OldCluster::other_groups() const {
  const rd_kafka_group_list* raw = nullptr;
  const auto code = rd().list_groups(committed_.get(), nullptr, &raw, store::kafka::kRequestTimeoutMs);
  const std::unique_ptr<const rd_kafka_group_list, decltype(rd().group_list_destroy)> list(raw, rd().group_list_destroy);
  // This call also waits for brokers that have left the cluster, and then returns a partial list.
  if (!list) return old_failure(committed_, "list the groups of the old cluster", code);
  std::set<std::string> found;
  for (const auto& group : std::span(list->groups, static_cast<std::size_t>(list->group_cnt))) found.insert(group.group);
  SLUICE_TRY(const auto listed, groups());
  std::erase_if(found, [&](const std::string& name) { return listed.contains(name); });
  return found;
}

Result<OldCommits> OldCluster::commits(const std::string& group) const {
  constexpr std::string_view kAction = "read the group's offsets";
  // Without a group.id, librdkafka crashes when a coordinator has moved. With one, it looks up that group's coordinator, which would make
  // Kafka create its offsets topic. So this client waits until a group exists, and borrows its name.
  if (!group_reader_) {
    const store::kafka::Properties role{{"group.id", group.empty() ? "sluice-import" : group}, {"enable.auto.commit", "false"}};
    SLUICE_TRY(auto opened, store::kafka::Client::open(connection_, RD_KAFKA_CONSUMER, role, {}));
    group_reader_.emplace(std::move(opened));
  }
  const Handle<rd_kafka_ListConsumerGroupOffsets_t> request(rd().ListConsumerGroupOffsets_new(group.c_str(), nullptr));
  SLUICE_TRY(const auto reply, ask_old_cluster(*group_reader_, kAction, [&](auto* options, auto* queue) {
               rd_kafka_ListConsumerGroupOffsets_t* item = request.get();
               rd().ListConsumerGroupOffsets(group_reader_->get(), &item, 1, options, queue);
             }));
  std::size_t count = 0;
  const rd_kafka_group_result_t** results = rd().ListConsumerGroupOffsets_result_groups(reply.get(), &count);
  if (count != 1) return old_failure(committed_, kAction, RD_KAFKA_RESP_ERR__PARTIAL);
  const rd_kafka_topic_partition_list_t* list = rd().group_result_partitions(*results);
  const auto code = store::kafka::first_error(rd().error_code(rd().group_result_error(*results)), list);
  if (code && code != RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND) return old_failure(committed_, kAction, code);
  OldCommits found;
  for (const auto& item : store::kafka::items_of(list)) {
    if (item.offset < 0) continue;
    OldCommit& commit = found[{item.topic, item.partition}];
    commit.offset = item.offset;
    if (item.metadata != nullptr) commit.metadata.assign(static_cast<const char*>(item.metadata), item.metadata_size);
  }
  return found;
}

}  // namespace sluice::app
