// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include <sluice/json_document.hpp>

namespace sluice::mongodb_sink {

// Converts an ISO 8601 date or time of the years 0 to 9999 to Unix milliseconds. A time without a zone is in UTC. Finer digits are dropped.
[[nodiscard]] std::optional<std::int64_t> parse_date(std::string_view text);

// True for an object whose only member is "$date".
[[nodiscard]] bool is_extended_date(JsonValue value);
// Reads such text, an integer of milliseconds, or either in Extended JSON.
[[nodiscard]] std::optional<std::int64_t> date_of(JsonValue value);

}  // namespace sluice::mongodb_sink
