// SPDX-License-Identifier: Apache-2.0
// Extension "sluice.topic-copy/1": a source describes a topic of its origin, and the host prepares a copy that Kafka clients can use in its
// place. The host chooses where the copy is stored.
//
// Host side only: host->get_extension returns sluice_host_topic_copy if the source's first [[streams]] entry is in the stream `kafka` of
// the built-in log, and null otherwise.
#ifndef SLUICE_ABI_TOPIC_COPY_H
#define SLUICE_ABI_TOPIC_COPY_H

#include <sluice/abi/bytes.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SLUICE_EXTENSION_TOPIC_COPY "sluice.topic-copy/1"
#define SLUICE_TOPIC_COPY_NAME_MAX_BYTES 249u
#define SLUICE_TOPIC_COPY_CONFIGS_MAX_BYTES 16384u
#define SLUICE_TOPIC_COPY_TEXT_MAX_BYTES 1024u

typedef struct sluice_topic_copy_request {
  uint32_t struct_size;
  uint32_t partitions;     // at least 1
  sluice_text topic;       // the name that the source passes to set_topic of sluice.poll-options/1, for output 0
  sluice_text kafka_name;  // the name for Kafka clients
  // Kafka's topic configs, as lines of "name=value": those that are set on the topic, and all others. Both are empty if they are unknown.
  sluice_text configs;
  sluice_text inherited_configs;
} sluice_topic_copy_request;

// The caller sets struct_size.
typedef struct sluice_topic_copy_response {
  uint32_t struct_size;
  uint32_t partitions;  // that this instance may append to; at most as many as requested
  // After a failure, 1 if the same request may succeed later. After a success, 1 if the host is about to restart the source, which can then
  // use more partitions.
  uint32_t retry;
  uint32_t len;
  char text[SLUICE_TOPIC_COPY_TEXT_MAX_BYTES];  // why the request failed, or how the copy differs from its description; may be empty
} sluice_topic_copy_response;

// Instance lifetime.
typedef struct sluice_host_topic_copy {
  uint32_t struct_size;
  uint32_t reserved;
  void* host_data;  // first argument of prepare
  // [worker] Blocks. Creates the copy, or adds its missing partitions. The configs of a topic that has had records do not change. Every
  // instance calls it before it first routes a record to `topic`, and again when the origin has more partitions.
  sluice_status (*prepare)(void* host_data, const sluice_topic_copy_request* request, sluice_topic_copy_response* response);
} sluice_host_topic_copy;

#ifdef __cplusplus
}
#endif

#endif
