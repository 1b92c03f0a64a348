// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include <sluice/json_document.hpp>

namespace sluice::mongodb_sink {

// True for an object whose only member is "$date".
[[nodiscard]] bool is_extended_date(JsonValue value);
// Reads ISO 8601 text, an integer of Unix milliseconds, or either in Extended JSON. Text without a zone is in UTC. Finer digits are
// dropped.
[[nodiscard]] std::optional<std::int64_t> date_of(JsonValue value);

}  // namespace sluice::mongodb_sink
