// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/change/table_schema.hpp>
#include <sluice/json_document.hpp>

namespace sluice::cdc {

// True for a change event, whose description is that of the rows inside it.
[[nodiscard]] inline bool is_envelope(JsonValue payload, const TableSchema& table) {
  return payload["op"].exists() && payload["source"]["connector"].exists() &&
         (table.find("op") == nullptr || table.find("source") == nullptr || (payload["after"].exists() && table.find("after") == nullptr));
}

}  // namespace sluice::cdc
