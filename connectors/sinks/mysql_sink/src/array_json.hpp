// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <sluice/change/type.hpp>

namespace sluice::mysql_sink {

// Converts an array in PostgreSQL's text format as to_json does. Returns nothing if the text is malformed or has explicit bounds.
// Elements of kind kJson are copied unchecked.
[[nodiscard]] std::optional<std::string> array_to_json(std::string_view text, TypeKind kind, char delimiter = ',');

}  // namespace sluice::mysql_sink
