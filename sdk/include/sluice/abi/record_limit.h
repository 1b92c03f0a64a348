// SPDX-License-Identifier: Apache-2.0
// Extension "sluice.record-limit/1": a source reads the host's size limit for one record, so that it can split or hold back a larger one.
//
// Host side only: host->get_extension returns sluice_host_record_limit to a source instance.
#ifndef SLUICE_ABI_RECORD_LIMIT_H
#define SLUICE_ABI_RECORD_LIMIT_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SLUICE_EXTENSION_RECORD_LIMIT "sluice.record-limit/1"

// Instance lifetime.
typedef struct sluice_host_record_limit {
  uint32_t struct_size;
  uint32_t reserved;
  void* host_data;  // first argument of the function below
  // [worker] The running poll's limit for the sum of a record's key, payload, header names and header values. 0 outside a poll.
  // It leaves room for the encoding of 16 headers; each further header counts 6 bytes more.
  uint64_t (*max_record_bytes)(void* host_data);
} sluice_host_record_limit;

#ifdef __cplusplus
}
#endif

#endif
