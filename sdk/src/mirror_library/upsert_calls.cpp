// SPDX-License-Identifier: Apache-2.0
// UpsertOrder for sluice/mirror/upsert_order.py. It is called for each record, so these are plain functions instead of messages.
// Only an allocation can fail, which ends the process.
#include <memory>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <sluice/mirror/upsert_order.hpp>

using sluice::mirror::UpsertOrder;

#define SLUICE_UPSERT_CALL extern "C" __attribute__((visibility("default")))

SLUICE_UPSERT_CALL void* sluice_upsert_open(const char* stored) {
  return std::make_unique<UpsertOrder>(stored).release();
}

SLUICE_UPSERT_CALL void sluice_upsert_close(void* order) {
  std::default_delete<UpsertOrder>()(static_cast<UpsertOrder*>(order));
}

SLUICE_UPSERT_CALL int sluice_upsert_admit(void* order, const char* key, const char* log, std::uint32_t partition, std::uint64_t offset,
                                           bool is_retried) {
  return static_cast<int>(static_cast<UpsertOrder*>(order)->admit({key, log, partition, offset, is_retried}));
}

SLUICE_UPSERT_CALL void sluice_upsert_reject(void* order, const char* key, const char* log, std::uint32_t partition, std::uint64_t offset) {
  static_cast<UpsertOrder*>(order)->reject({.key = key, .log = log, .partition = partition, .offset = offset});
}

SLUICE_UPSERT_CALL std::uint64_t sluice_upsert_xxh3(const char* key, std::size_t size) {
  return XXH3_64bits(key, size);
}

// The result is valid until the thread's next call.
SLUICE_UPSERT_CALL const char* sluice_upsert_encode(const void* order) {
  thread_local std::string text;
  text = static_cast<const UpsertOrder*>(order)->encode();
  return text.c_str();
}
