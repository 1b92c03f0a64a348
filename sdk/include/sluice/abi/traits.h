// SPDX-License-Identifier: Apache-2.0
// Optional factory "sluice.traits/1": static facts about a connector that a host may ignore, unlike the capabilities of its descriptor.
//
// The entry's get_factory returns sluice_traits_factory. Without it a connector has no flags and no actions.
#ifndef SLUICE_ABI_TRAITS_H
#define SLUICE_ABI_TRAITS_H

#include <sluice/abi/actions.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SLUICE_TRAITS_FACTORY_ID "sluice.traits/1"

// Sources: the origin keeps unread data. The host pauses the source instead of letting retention delete records that a sink has not read.
#define SLUICE_TRAIT_CAN_WAIT (UINT64_C(1) << 0)
// Sinks: each flush ends an immutable object. Unless the configuration says otherwise, the host flushes only every few minutes.
#define SLUICE_TRAIT_WRITES_OBJECTS (UINT64_C(1) << 1)

// Sources: the origin cannot repeat what the source has received. Before a clean stop the host polls with wait_until_ns = SLUICE_POLL_DRAIN
// until such a poll is empty or the shutdown deadline is near. The source stops receiving, and the poll waits for the last records.
// The host never reopens such a source after connector errors, so the source must reconnect by itself.
#define SLUICE_TRAIT_DRAINS (UINT64_C(1) << 2)
#define SLUICE_POLL_DRAIN UINT64_C(0)

// Static lifetime. `index` is the connector's index in sluice_connector_factory.
typedef struct sluice_traits_factory {
  uint32_t struct_size;
  uint32_t reserved;
  // [any-thread] SLUICE_TRAIT_* bits. The host ignores unknown bits.
  uint64_t (*flags)(uint32_t index);
  // [any-thread] The connector's actions, numbered from 0. Null after the last one.
  const sluice_action* (*action)(uint32_t index, uint32_t number);
} sluice_traits_factory;

#ifdef __cplusplus
}
#endif

#endif
