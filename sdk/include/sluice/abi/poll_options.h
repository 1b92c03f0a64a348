// SPDX-License-Identifier: Apache-2.0
// Extension "sluice.poll-options/1": a source routes records to topics by name, and asks for the result of a poll without records.
//
// Host side only: host->get_extension returns sluice_host_poll_options to a source instance. Its functions apply to the running poll and
// are called on its thread. Outside a poll they fail.
#ifndef SLUICE_ABI_POLL_OPTIONS_H
#define SLUICE_ABI_POLL_OPTIONS_H

#include <sluice/abi/bytes.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SLUICE_EXTENSION_POLL_OPTIONS "sluice.poll-options/1"
#define SLUICE_TOPIC_NAME_MAX_BYTES 128u

// Instance lifetime.
typedef struct sluice_host_poll_options {
  uint32_t struct_size;
  uint32_t reserved;
  void* host_data;  // first argument of the functions below
  // [worker] Sends the following appends to `topic`, in the stream of the output that each append names. An empty name selects the
  // output's own topic, as at the start of each poll. A name has letters, digits, '.', '_' and '-', and starts with a letter or digit. If
  // the host cannot use the topic, this call or the next append fails, and so does the poll.
  sluice_status (*set_topic)(void* host_data, sluice_text topic);
  // [worker] Asks for on_result even if this poll appends no record. Call it after set_state; without a state it fails the poll. The poll
  // counts as a batch in flight. SLUICE_BATCH_ACKED means that this state and all earlier batches are in the log.
  sluice_status (*request_result)(void* host_data);
  // [worker] The number of partitions of output 0's own topic, or 0 if it is unknown.
  uint32_t (*partition_count)(void* host_data);
} sluice_host_poll_options;

#ifdef __cplusplus
}
#endif

#endif
