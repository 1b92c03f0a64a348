// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include <librdkafka/rdkafka.h>

#include "core/base/result.hpp"

namespace sluice::store::kafka {

// clang-format off
#define SLUICE_RDKAFKA_FUNCTIONS(X) \
  X(AdminOptions_destroy) X(AdminOptions_new) X(AdminOptions_set_request_timeout) X(AlterConfigs) X(AlterConfigs_result_resources) \
  X(ConfigEntry_name) X(ConfigEntry_source) X(ConfigEntry_value) X(ConfigResource_configs) X(ConfigResource_destroy) \
  X(ConfigResource_error) X(ConfigResource_new) X(ConfigResource_set_config) X(CreateTopics) X(CreateTopics_result_topics) \
  X(DeleteRecords) X(DeleteRecords_destroy) X(DeleteRecords_new) X(DeleteRecords_result_offsets) X(DeleteTopic_destroy) \
  X(DeleteTopic_new) X(DeleteTopics) X(DeleteTopics_result_topics) X(DescribeConfigs) X(DescribeConfigs_result_resources) \
  X(CreatePartitions) X(CreatePartitions_result_topics) X(NewPartitions_destroy) X(NewPartitions_new) \
  X(NewTopic_destroy) X(NewTopic_new) X(NewTopic_set_config) X(abort_transaction) X(assign) X(begin_transaction) X(commit_queue) \
  X(commit_transaction) X(committed) X(conf_destroy) X(conf_new) X(conf_set) X(conf_set_background_event_cb) X(conf_set_events) \
  X(conf_set_log_cb) X(conf_set_opaque) X(conf_set_rebalance_cb) X(consume_batch_queue) X(consume_queue) X(consume_start_queue) \
  X(consume_stop) X(consumer_close) X(consumer_poll) X(default_topic_conf_dup) X(destroy_flags) X(err2str) X(error_code) \
  X(error_destroy) X(error_string) X(event_destroy) X(event_error) X(event_error_string) X(event_message_next) \
  X(event_topic_partition_list) X(event_type) X(flush) X(get_watermark_offsets) X(header_add) X(header_cnt) X(header_get_all) \
  X(headers_destroy) X(headers_new) X(init_transactions) X(last_error) X(mem_malloc) X(message_destroy) X(message_headers) \
  X(message_broker_id) \
  X(message_status) X(message_timestamp) X(metadata) X(metadata_destroy) X(offsets_for_times) X(producev) X(queue_cb_event_enable) \
  X(queue_destroy) X(queue_forward) X(queue_get_background) X(queue_get_main) X(queue_length) X(queue_new) X(queue_poll) \
  X(subscribe) X(topic_conf_set) X(topic_destroy) X(topic_name) X(topic_new) X(topic_partition_list_add) \
  X(topic_partition_list_destroy) X(topic_partition_list_new) X(topic_result_error) X(topic_result_error_string) X(unsubscribe) \
  X(version) X(ConsumerGroupListing_group_id) X(ConsumerGroupListing_state) X(ListConsumerGroups) X(ListConsumerGroups_result_errors) \
  X(ListConsumerGroups_result_valid) X(ListConsumerGroupOffsets) X(ListConsumerGroupOffsets_destroy) X(ListConsumerGroupOffsets_new) \
  X(ListConsumerGroupOffsets_result_groups) X(group_result_error) X(group_result_partitions) X(ConfigResource_name) \
  X(list_groups) X(group_list_destroy) X(clusterid) X(mem_free)
// clang-format on

// The functions of librdkafka, without their prefix. The library is loaded on demand, so the embedded log does not depend on it.
struct Library {
#define SLUICE_RDKAFKA_MEMBER(name) decltype(&rd_kafka_##name) name = nullptr;  // NOLINT(bugprone-macro-parentheses)
  SLUICE_RDKAFKA_FUNCTIONS(SLUICE_RDKAFKA_MEMBER)
#undef SLUICE_RDKAFKA_MEMBER
  decltype(&rd_kafka_new) create = nullptr;
};

[[nodiscard]] Result<void> load_library();
// Requires a successful load_library().
[[nodiscard]] const Library& rd();

struct Destroy {
  void operator()(rd_kafka_t* client) const { rd().destroy_flags(client, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE); }
  void operator()(rd_kafka_conf_t* conf) const { rd().conf_destroy(conf); }
  void operator()(rd_kafka_error_t* error) const { rd().error_destroy(error); }
  void operator()(rd_kafka_event_t* event) const { rd().event_destroy(event); }
  void operator()(rd_kafka_message_t* message) const { rd().message_destroy(message); }
  void operator()(const rd_kafka_metadata_t* metadata) const { rd().metadata_destroy(metadata); }
  void operator()(rd_kafka_queue_t* queue) const { rd().queue_destroy(queue); }
  void operator()(rd_kafka_topic_t* topic) const { rd().topic_destroy(topic); }
  void operator()(rd_kafka_topic_partition_list_t* list) const { rd().topic_partition_list_destroy(list); }
  void operator()(rd_kafka_AdminOptions_t* options) const { rd().AdminOptions_destroy(options); }
  void operator()(rd_kafka_NewPartitions_t* partitions) const { rd().NewPartitions_destroy(partitions); }
  void operator()(rd_kafka_NewTopic_t* topic) const { rd().NewTopic_destroy(topic); }
  void operator()(rd_kafka_DeleteTopic_t* topic) const { rd().DeleteTopic_destroy(topic); }
  void operator()(rd_kafka_DeleteRecords_t* records) const { rd().DeleteRecords_destroy(records); }
  void operator()(rd_kafka_ListConsumerGroupOffsets_t* request) const { rd().ListConsumerGroupOffsets_destroy(request); }
  void operator()(rd_kafka_ConfigResource_t* resource) const { rd().ConfigResource_destroy(resource); }
};

template <typename T>
using Handle = std::unique_ptr<T, Destroy>;

struct TopicPartition {
  std::string topic{};  // Kafka's name
  std::int32_t index = 0;
  friend auto operator<=>(const TopicPartition&, const TopicPartition&) = default;
};

class PartitionList {
 public:
  rd_kafka_topic_partition_t& add(const TopicPartition& partition, std::int64_t offset = RD_KAFKA_OFFSET_INVALID) {
    rd_kafka_topic_partition_t* item = rd().topic_partition_list_add(get(), partition.topic.c_str(), partition.index);
    item->offset = offset;
    return *item;
  }
  [[nodiscard]] rd_kafka_topic_partition_list_t* get() const { return list_.get(); }

 private:
  Handle<rd_kafka_topic_partition_list_t> list_{rd().topic_partition_list_new(1)};
};

[[nodiscard]] std::span<const rd_kafka_topic_partition_t> items_of(const rd_kafka_topic_partition_list_t* list);
// Returns `overall` if it is an error, and otherwise the first error of a partition.
[[nodiscard]] rd_kafka_resp_err_t first_error(rd_kafka_resp_err_t overall, const rd_kafka_topic_partition_list_t* list);

}  // namespace sluice::store::kafka
