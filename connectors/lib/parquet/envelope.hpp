// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/json_document.hpp>

#include "connectors/lib/parquet/schema.hpp"

namespace sluice::parquet {

// True for a change event in Sluice's or Debezium's envelope.
[[nodiscard]] bool is_change_envelope(JsonValue payload);
// Gives their types to the members that are null or absent in some events, so that all files have the same envelope.
void complete_envelope(Schema& schema, JsonValue event);

}  // namespace sluice::parquet
