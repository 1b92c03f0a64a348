// SPDX-License-Identifier: Apache-2.0
// Pure. [any thread]
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace sluice {

// True if the bytes are well-formed UTF-8: no overlong forms, no surrogates, nothing above U+10FFFF.
[[nodiscard]] bool is_utf8(std::string_view bytes);

// Bytes of the character at the front of `text`, which is not empty; 0 if it is not well-formed.
[[nodiscard]] std::size_t utf8_character_bytes(std::string_view text);

// Returns the text with U+FFFD for each byte that is not part of a well-formed character.
[[nodiscard]] std::string as_valid_utf8(std::string_view text);

}  // namespace sluice
