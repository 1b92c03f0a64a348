// SPDX-License-Identifier: Apache-2.0
// JSON text to Value and back, without changing any number.
#pragma once

#include <string>
#include <string_view>

#include "codec/value/value.hpp"
#include "core/base/result.hpp"

namespace sluice::transform {

// Parses one document, after an optional BOM. The result points into `text` and `arena`. A repeated field name keeps its last value.
// Half of a surrogate pair, and a byte in a string that is not UTF-8, become U+FFFD. Errors: Errc::kDecode, Errc::kLimit.
[[nodiscard]] Result<Value> parse_json(std::string_view text, Arena& arena);
// Appends compact JSON to `out`. Errors: Errc::kLimit.
[[nodiscard]] Result<void> write_json(const Value& value, std::string& out);
[[nodiscard]] bool is_json_number(std::string_view text);

}  // namespace sluice::transform
