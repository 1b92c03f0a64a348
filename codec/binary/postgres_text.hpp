// SPDX-License-Identifier: Apache-2.0
// Reads PostgreSQL's text for `bytea` and arrays, which the PostgreSQL sources emit as strings.
#pragma once

#include <optional>

#include "codec/value/schema.hpp"

namespace sluice::format {

// The bytes of `\x00ff`. Such text is never valid base64.
[[nodiscard]] std::optional<std::string> parse_bytea(std::string_view text);
// `{1,NULL,"a b"}` as an array of strings, nulls and arrays. Throws FormatError.
[[nodiscard]] Value parse_postgres_array(std::string_view text, Arena& arena);
// Gives an element of such an array the kind that its field needs: kBool or kNumber. Any other element is returned unchanged.
[[nodiscard]] Value postgres_element_as(Kind kind, const Value& element);

}  // namespace sluice::format
