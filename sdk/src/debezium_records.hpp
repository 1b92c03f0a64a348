// SPDX-License-Identifier: Apache-2.0
// Recognizes the records that Debezium writes beside its change events. The header is not installed.
#pragma once

#include <cstddef>

namespace sluice::detail {

// A heartbeat, a schema change or a transaction boundary. `has(name)` tells whether the payload has that member.
template <typename Has>
[[nodiscard]] bool is_debezium_metadata(std::size_t members, const Has& has) {
  return (members == 1 && has("ts_ms")) || (has("ddl") && has("databaseName")) || (has("event_count") && has("data_collections"));
}

}  // namespace sluice::detail
