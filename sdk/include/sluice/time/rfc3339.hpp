// SPDX-License-Identifier: Apache-2.0
// Converts between RFC 3339 times and microseconds since the Unix epoch. Pure. [any thread]
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sluice {

// Accepts a time from 1970 on with an offset, such as "2026-03-01T12:30:00Z". Digits beyond microseconds are dropped.
[[nodiscard]] std::optional<std::int64_t> rfc3339_to_us(std::string_view text);

// In UTC with six decimals: "2026-03-01T12:30:00.000000Z".
[[nodiscard]] std::string us_to_rfc3339(std::int64_t time_us);

}  // namespace sluice
