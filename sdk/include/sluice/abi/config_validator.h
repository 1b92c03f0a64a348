// SPDX-License-Identifier: Apache-2.0
// Optional factory "sluice.config-validator/1": validates a configuration without creating an instance, for `sluice check`.
//
// The entry's get_factory returns sluice_config_validator. Without it the host checks the JSON Schema only.
#ifndef SLUICE_ABI_CONFIG_VALIDATOR_H
#define SLUICE_ABI_CONFIG_VALIDATOR_H

#include <sluice/abi/bytes.h>
#include <sluice/abi/outcome.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SLUICE_CONFIG_VALIDATOR_ID "sluice.config-validator/1"

// Static lifetime.
typedef struct sluice_config_validator {
  uint32_t struct_size;
  uint32_t reserved;
  // [control] Runs every check of open that needs no I/O. `index` is the connector's index in sluice_connector_factory. On SLUICE_FAILED,
  // `failure` has class invalid_config and the JSON pointer of the invalid value.
  sluice_status (*validate)(uint32_t index, sluice_text config_json, const sluice_outcome_writer* failure);
} sluice_config_validator;

#ifdef __cplusplus
}
#endif

#endif
