// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <span>

#include <librdkafka/rdkafka.h>

namespace sluice::kafka {

// Frees the objects of librdkafka.
struct Destroy {
  void operator()(rd_kafka_t* client) const { rd_kafka_destroy_flags(client, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE); }
  void operator()(rd_kafka_conf_t* conf) const { rd_kafka_conf_destroy(conf); }
  void operator()(rd_kafka_error_t* error) const { rd_kafka_error_destroy(error); }
  void operator()(rd_kafka_event_t* event) const { rd_kafka_event_destroy(event); }
  void operator()(rd_kafka_message_t* message) const { rd_kafka_message_destroy(message); }
  void operator()(const rd_kafka_metadata_t* metadata) const { rd_kafka_metadata_destroy(metadata); }
  void operator()(rd_kafka_queue_t* queue) const { rd_kafka_queue_destroy(queue); }
  void operator()(rd_kafka_topic_t* topic) const { rd_kafka_topic_destroy(topic); }
  void operator()(rd_kafka_topic_partition_list_t* list) const { rd_kafka_topic_partition_list_destroy(list); }
};

template <typename T>
using Handle = std::unique_ptr<T, Destroy>;

using PartitionList = rd_kafka_topic_partition_list_t;

inline std::span<rd_kafka_topic_partition_t> entries(const PartitionList& list) {
  return {list.elems, static_cast<std::size_t>(list.cnt)};
}

}  // namespace sluice::kafka
