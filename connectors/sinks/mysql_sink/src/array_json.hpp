// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sluice::mysql_sink {

// How an element is written in JSON. kBox is a string in an array that separates its elements with semicolons.
enum class ArrayElement : std::uint8_t { kString, kBox, kBool, kNumber, kTimestamp, kJson };

// Converts an array in PostgreSQL's text format as to_json does. Returns nothing if the text is malformed or has explicit bounds.
// Elements of kind kJson are copied unchecked.
[[nodiscard]] std::optional<std::string> array_to_json(std::string_view text, ArrayElement kind);

}  // namespace sluice::mysql_sink
