// SPDX-License-Identifier: Apache-2.0
// Finds the bytes that a JSON string must escape: quotes, backslashes and control characters. The header is not installed.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

namespace sluice::detail {

[[nodiscard]] inline bool needs_json_escape(char c) {
  return c == '"' || c == '\\' || static_cast<unsigned char>(c) < ' ';
}

// Whether any of the word's eight bytes needs an escape.
[[nodiscard]] inline bool needs_json_escape(std::uint64_t word) {
  constexpr std::uint64_t kOnes = 0x0101010101010101;
  // A subtraction borrows, and so sets the high bit, at the first byte that is smaller than its operand.
  const std::uint64_t borrows = (word - kOnes * ' ') | ((word ^ (kOnes * '"')) - kOnes) | ((word ^ (kOnes * '\\')) - kOnes);
  return (borrows & ~word & (kOnes * 0x80)) != 0;
}

// Returns the position of the first byte from `at` that needs an escape, or the size of the text.
[[nodiscard]] inline std::size_t skip_plain_json(std::string_view text, std::size_t at) {
  for (std::uint64_t word = 0; at + sizeof(word) <= text.size(); at += sizeof(word)) {
    std::memcpy(&word, text.data() + at, sizeof(word));
    if (needs_json_escape(word)) break;
  }
  while (at < text.size() && !needs_json_escape(text[at])) ++at;
  return at;
}

}  // namespace sluice::detail
