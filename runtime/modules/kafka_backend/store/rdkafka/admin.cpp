// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/rdkafka/admin.hpp"

#include <chrono>

#include "core/client/types.hpp"

namespace sluice::store::kafka {

namespace {

constexpr int kProbeTimeoutMs = 4000;
constexpr std::chrono::milliseconds kAdminRetryDelay{25};

TopicLayout layout_of(const rd_kafka_metadata_topic_t& topic) {
  TopicLayout layout{topic.topic, std::vector<bool>(static_cast<std::size_t>(topic.partition_cnt))};
  for (const auto& partition : std::span(topic.partitions, layout.has_leader.size())) {
    if (partition.id >= 0 && partition.id < topic.partition_cnt)
      layout.has_leader[static_cast<std::size_t>(partition.id)] = partition.leader >= 0;
  }
  return layout;
}

}  // namespace

Result<std::unique_ptr<Admin>> Admin::open(std::shared_ptr<Connection> connection) {
  SLUICE_TRY(Client client, Client::open(std::move(connection), RD_KAFKA_PRODUCER, {{"isolation.level", "read_uncommitted"}}, {}));
  return std::make_unique<Admin>(std::move(client));
}

template <typename Item, typename Send>
Result<Handle<rd_kafka_event_t>> Admin::request(Send send, const Handle<Item>& item, std::string_view action) const {
  SLUICE_CHECK(client_.connection().check());
  const Handle<rd_kafka_AdminOptions_t> options(rd().AdminOptions_new(client_.get(), RD_KAFKA_ADMIN_OP_ANY));
  rd().AdminOptions_set_request_timeout(options.get(), kRequestTimeoutMs, nullptr, 0);
  const auto queue = client_.new_queue();
  Item* items = item.get();
  send(client_.get(), &items, 1, options.get(), queue.get());
  return client_.await(queue.get(), action);
}

template <typename Results>
Result<void> Admin::topic_result(Results results, const rd_kafka_event_t* reply, std::string_view action) const {
  std::size_t count = 0;
  const rd_kafka_topic_result_t** topics = results(reply, &count);
  if (count != 1) return fail(client_.connection().error(action, RD_KAFKA_RESP_ERR__PARTIAL));
  if (const auto code = rd().topic_result_error(*topics))
    return fail(client_.connection().error(action, code, rd().topic_result_error_string(*topics)));
  return {};
}

template <typename Results>
Result<const rd_kafka_ConfigResource_t*> Admin::config_result(Results results, const rd_kafka_event_t* reply,
                                                              std::string_view action) const {
  std::size_t count = 0;
  const rd_kafka_ConfigResource_t** resources = results(reply, &count);
  if (const auto code = count == 1 ? rd().ConfigResource_error(*resources) : RD_KAFKA_RESP_ERR__PARTIAL)
    return fail(client_.connection().error(action, code));
  return *resources;
}

Result<void> Admin::probe(const std::string& topic) const {
  SLUICE_TRY(const auto handle, client_.topic(topic));
  SLUICE_CHECK(client_.metadata(handle.get(), kProbeTimeoutMs));
  return {};
}

Result<TopicLayout> Admin::describe(const std::string& topic) const {
  SLUICE_CHECK(client_.connection().check());
  SLUICE_TRY(const auto handle, client_.topic(topic));
  SLUICE_TRY(const auto metadata, client_.metadata(handle.get()));
  return layout_of(*metadata->topics);
}

Result<std::vector<TopicLayout>> Admin::list() const {
  SLUICE_CHECK(client_.connection().check());
  SLUICE_TRY(const auto metadata, client_.metadata(nullptr));
  std::vector<TopicLayout> topics;
  for (const auto& topic : std::span(metadata->topics, static_cast<std::size_t>(metadata->topic_cnt))) {
    if (!topic.err) topics.push_back(layout_of(topic));
  }
  return topics;
}

Result<void> Admin::await_metadata(const std::string& topic, bool exists) const {
  for (const auto deadline = Steady::now() + kRequestTimeout; Steady::now() < deadline;) {
    if (describe(topic).has_value() == exists) return {};
    SLUICE_CHECK(client_.connection().back_off(kAdminRetryDelay));
  }
  return fail(client_.connection().error("confirm the change of Kafka topic " + topic, RD_KAFKA_RESP_ERR__TIMED_OUT));
}

Result<void> Admin::create(const std::string& topic, int partitions, const Properties& settings) const {
  const std::string action = "create Kafka topic " + topic;
  const Handle<rd_kafka_NewTopic_t> item(
      rd().NewTopic_new(topic.c_str(), partitions, client_.connection().config().replication_factor, nullptr, 0));
  for (const auto& [name, value] : settings) rd().NewTopic_set_config(item.get(), name.c_str(), value.c_str());
  SLUICE_TRY(const auto reply, request(rd().CreateTopics, item, action));
  auto created = topic_result(rd().CreateTopics_result_topics, reply.get(), action);
  if (created || created.error().is(client::Errc::kTopicExists)) SLUICE_CHECK(await_metadata(topic, true));
  return created;
}

Result<void> Admin::add_partitions(const std::string& topic, std::size_t total) const {
  const std::string action = "add partitions to Kafka topic " + topic;
  const Handle<rd_kafka_NewPartitions_t> item(rd().NewPartitions_new(topic.c_str(), total, nullptr, 0));
  SLUICE_TRY(const auto reply, request(rd().CreatePartitions, item, action));
  SLUICE_CHECK(topic_result(rd().CreatePartitions_result_topics, reply.get(), action));
  for (const auto deadline = Steady::now() + kRequestTimeout; Steady::now() < deadline;) {
    const auto layout = describe(topic);
    if (layout && std::cmp_greater_equal(std::ranges::count(layout->has_leader, true), total)) return {};
    SLUICE_CHECK(client_.connection().back_off(kAdminRetryDelay));
  }
  return fail(client_.connection().error("confirm the change of Kafka topic " + topic, RD_KAFKA_RESP_ERR__TIMED_OUT));
}

Result<void> Admin::remove(const std::string& topic) const {
  const std::string action = "delete Kafka topic " + topic;
  SLUICE_TRY(const auto reply, request(rd().DeleteTopics, Handle<rd_kafka_DeleteTopic_t>(rd().DeleteTopic_new(topic.c_str())), action));
  SLUICE_CHECK(topic_result(rd().DeleteTopics_result_topics, reply.get(), action));
  return await_metadata(topic, false);
}

Result<void> Admin::delete_records(const TopicLayout& topic) const {
  const std::string action = "purge Kafka topic " + topic.name;
  PartitionList ends;
  for (std::size_t i = 0; i < topic.has_leader.size(); ++i) ends.add({topic.name, narrow<std::int32_t>(i)}, RD_KAFKA_OFFSET_END);
  SLUICE_TRY(const auto reply, request(rd().DeleteRecords, Handle<rd_kafka_DeleteRecords_t>(rd().DeleteRecords_new(ends.get())), action));
  if (const auto code = first_error({}, rd().DeleteRecords_result_offsets(reply.get())))
    return fail(client_.connection().error(action, code));
  return {};
}

Result<TopicSettings> Admin::settings(const std::string& topic) const {
  const std::string action = "read the settings of Kafka topic " + topic;
  const Handle<rd_kafka_ConfigResource_t> item(rd().ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic.c_str()));
  SLUICE_TRY(const auto reply, request(rd().DescribeConfigs, item, action));
  SLUICE_TRY(const auto* resource, config_result(rd().DescribeConfigs_result_resources, reply.get(), action));
  std::size_t count = 0;
  const rd_kafka_ConfigEntry_t** entries = rd().ConfigResource_configs(resource, &count);
  TopicSettings found;
  for (const auto* entry : std::span(entries, count)) {
    const char* value = rd().ConfigEntry_value(entry);
    if (value == nullptr) continue;
    found.effective[rd().ConfigEntry_name(entry)] = value;
    if (rd().ConfigEntry_source(entry) == RD_KAFKA_CONFIG_SOURCE_DYNAMIC_TOPIC_CONFIG)
      found.overrides[rd().ConfigEntry_name(entry)] = value;
  }
  return found;
}

Result<void> Admin::change_settings(const std::string& topic, Properties changes) const {
  // AlterConfigs resets every setting that the request omits.
  SLUICE_TRY(TopicSettings current, settings(topic));
  changes.merge(current.overrides);
  const std::string action = "change the settings of Kafka topic " + topic;
  const Handle<rd_kafka_ConfigResource_t> item(rd().ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic.c_str()));
  for (const auto& [name, value] : changes) rd().ConfigResource_set_config(item.get(), name.c_str(), value.c_str());
  SLUICE_TRY(const auto reply, request(rd().AlterConfigs, item, action));
  SLUICE_CHECK(config_result(rd().AlterConfigs_result_resources, reply.get(), action));
  return {};
}

Result<std::vector<std::int64_t>> Admin::offsets(std::span<const TopicPartition> partitions, std::int64_t at) const {
  if (partitions.empty()) return {};
  SLUICE_CHECK(client_.connection().check());
  for (const auto deadline = Steady::now() + kRequestTimeout;;) {
    PartitionList list;
    for (const TopicPartition& partition : partitions) list.add(partition, at);
    auto code = first_error(rd().offsets_for_times(client_.get(), list.get(), kProbeTimeoutMs), list.get());
    std::vector<std::int64_t> found;
    for (const auto& item : items_of(list.get())) {
      // librdkafka leaves the request in place for a partition that it did not ask about.
      if (!code && item.offset == at && at != 0) code = RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE;
      found.push_back(item.offset);
    }
    if (!code) return found;
    Error error = client_.connection().error("list the offsets of Kafka topic " + partitions.front().topic, code);
    if (error.is(Errc::kAccessDenied) || Steady::now() >= deadline) return fail(std::move(error));
    SLUICE_CHECK(client_.connection().back_off(kAdminRetryDelay));
    SLUICE_CHECK(describe(partitions.front().topic));
  }
}

Result<std::int64_t> Admin::offset(const TopicPartition& partition, std::int64_t at) const {
  SLUICE_TRY(const auto found, offsets({&partition, 1}, at));
  return found.front();
}

}  // namespace sluice::store::kafka
