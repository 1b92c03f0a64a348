// SPDX-License-Identifier: Apache-2.0
// A sink cannot apply the source's collation. These facts tell when a simpler comparison has the same result.
#pragma once

#include <cstdint>
#include <string_view>

#include "ddl/foreign_key.hpp"

namespace sluice::mysql_cdc {

// The kinds of characters that occur in some texts. The state stores the bits.
struct Spelling {
  static constexpr unsigned kLowerCase = 1;
  static constexpr unsigned kUpperCase = 2;
  static constexpr unsigned kTrailingSpace = 4;
  static constexpr unsigned kOther = 8;  // not printable ASCII

  unsigned bits = 0;

  [[nodiscard]] static Spelling of(std::string_view text) {
    Spelling found{text.ends_with(' ') ? kTrailingSpace : 0};
    for (const char c : text) {
      if (c >= 'a' && c <= 'z') found.bits |= kLowerCase;
      if (c >= 'A' && c <= 'Z') found.bits |= kUpperCase;
      if (c < ' ' || c > '~') found.bits |= kOther;
    }
    return found;
  }
  [[nodiscard]] Spelling with(Spelling other) const { return {bits | other.bits}; }
  bool operator==(const Spelling&) const = default;
};

enum class Comparison : std::uint8_t { kExact, kIgnoringCase, kImpossible };

// How a sink can compare values that have this spelling between them.
[[nodiscard]] inline Comparison comparison_of(ForeignKey::Match match, Spelling spelling) {
  using enum ForeignKey::Match;
  if (match == kValue) return Comparison::kExact;
  const unsigned obstacles = Spelling::kTrailingSpace | (match == kBinaryText ? 0 : Spelling::kOther);
  if (match == kUnsupported || (spelling.bits & obstacles) != 0) return Comparison::kImpossible;
  const bool is_mixed = (spelling.bits & Spelling::kLowerCase) != 0 && (spelling.bits & Spelling::kUpperCase) != 0;
  return match == kCaselessText && is_mixed ? Comparison::kIgnoringCase : Comparison::kExact;
}

}  // namespace sluice::mysql_cdc
