// SPDX-License-Identifier: Apache-2.0
// Reads the envelope of a change event: Sluice's own or Debezium's, with or without Kafka Connect's schema around it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace sluice::changes {

// The default value describes a document that is no change event.
struct Event {
  std::string table{};               // with its schema; printable and bounded
  bool removes_rows = false;         // a delete or a truncate
  bool has_rows = false;             // it has an operation, and an old or a new row
  bool has_commit_position = false;  // only Sluice's own envelope has it in the payload
};

// Returns nothing if the payload is not JSON.
[[nodiscard]] std::optional<Event> read_event(std::string_view payload);

}  // namespace sluice::changes
