// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace sluice::influxdb_sink {

// Converts RFC 3339 text, or a decimal Unix time in units of 10^unit_exponent ns, to nanoseconds. Finer digits are dropped. Returns
// nothing if the text is invalid or the result does not fit.
[[nodiscard]] std::optional<std::int64_t> parse_timestamp(std::string_view text, int unit_exponent);

// The exponent of the largest unit, from seconds down, in which this Unix time is before the year 5138.
[[nodiscard]] int likely_unit_exponent(std::string_view text);

}  // namespace sluice::influxdb_sink
