// SPDX-License-Identifier: Apache-2.0
// Extension "sluice.actions/1": an operator asks a connector to do something, for example to read a table again.
//
// A connector lists its actions in its traits (traits.h). The instance's get_extension returns sluice_instance_actions.
#ifndef SLUICE_ABI_ACTIONS_H
#define SLUICE_ABI_ACTIONS_H

#include <sluice/abi/bytes.h>
#include <sluice/abi/call.h>
#include <sluice/abi/outcome.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SLUICE_EXTENSION_ACTIONS "sluice.actions/1"
#define SLUICE_ACTIONS_MAX 64u
#define SLUICE_ACTION_NAME_MAX_BYTES 64u
#define SLUICE_ACTION_ARGUMENTS_MAX_BYTES (1u << 20)
#define SLUICE_ACTION_RESULT_MAX_BYTES (8u << 20)

// The host does not offer an action of an unknown kind.
enum {
  SLUICE_ACTION_INSTANCE = 1,  // runs on the open instance, between its other calls
  SLUICE_ACTION_DETACHED = 2,  // runs on an instance that the host creates for this call and never opens
};

// Bits of sluice_action.flags. The host ignores unknown bits.
// The action changes the connector's state or external data. The host requires an administrator. For an instance action of a source, it
// responds only after the next poll has been stored in the log.
#define SLUICE_ACTION_CHANGES_DATA (1u << 0)

// Static data.
typedef struct sluice_action {
  uint32_t struct_size;
  int32_t kind;
  const char* name;     // unique in the connector: [a-z][a-z0-9_]*
  const char* summary;  // one line for a person
  uint32_t flags;
  uint32_t reserved;
} sluice_action;

typedef struct sluice_action_request {
  uint32_t struct_size;
  uint32_t reserved;
  sluice_text name;
  sluice_text arguments;  // a JSON object
} sluice_action_request;

// Instance lifetime. Both functions write a JSON object to `result`. A failure goes to the action's caller and does not stop the
// connector. A failure of class permanent and scope record means that the arguments are invalid. The instance's cancel ends both.
typedef struct sluice_instance_actions {
  uint32_t struct_size;
  uint32_t reserved;
  // [worker] The instance is open. A source may be paused or have batches in flight.
  sluice_status (*run)(void* self, const sluice_call* call, const sluice_action_request* request, const sluice_bytes_writer* result,
                       const sluice_outcome_writer* failure);
  // [worker] The instance is closed and stays closed. Other instances of the connector may be open or run detached actions meanwhile.
  sluice_status (*run_detached)(void* self, const sluice_call* call, sluice_text config_json, const sluice_action_request* request,
                                const sluice_bytes_writer* result, const sluice_outcome_writer* failure);
} sluice_instance_actions;

#ifdef __cplusplus
}
#endif

#endif
