// SPDX-License-Identifier: Apache-2.0
// Extension "sluice.tables/1": a connector reports the state of each table that it copies. The host shows a table in the connector's
// status until the connector removes it or the instance is opened again.
//
// Host side only: host->get_extension returns sluice_host_tables.
#ifndef SLUICE_ABI_TABLES_H
#define SLUICE_ABI_TABLES_H

#include <sluice/abi/bytes.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SLUICE_EXTENSION_TABLES "sluice.tables/1"
// Per instance. At the limit a table that is not streaming replaces one that is, and any other new table is dropped.
#define SLUICE_TABLES_MAX 10000u
// A sink's copy differs from its source, and a snapshot would repair it.
#define SLUICE_TABLE_NEEDS_SNAPSHOT 1u

typedef struct sluice_table_status {
  uint32_t struct_size;
  uint32_t reserved;    // SLUICE_TABLE_* flags
  sluice_text name;     // identifies the table; not empty
  sluice_text state;    // "waiting", "snapshot", "streaming" or "held"; the host shows any other state as it is
  uint64_t rows_done;   // of a running snapshot
  uint64_t rows_total;  // an estimate; 0 = unknown
  int64_t lag_ms;       // from the commit at the origin to this connector's handling of the last change; 0 = idle; -1 = unknown
  sluice_text text;     // why the table is held, or empty
  sluice_text hint;     // what to do, or empty
} sluice_table_status;

// Instance lifetime.
typedef struct sluice_host_tables {
  uint32_t struct_size;
  uint32_t reserved;
  void* host_data;  // first argument of the functions below
  // [any-thread] Adds or updates a table. The host copies and truncates the texts and masks secrets.
  void (*set)(void* host_data, const sluice_table_status* table);
  // [any-thread] Does nothing if the table is not set.
  void (*remove)(void* host_data, sluice_text name);
} sluice_host_tables;

#ifdef __cplusplus
}
#endif

#endif
