// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string_view>

namespace sluice::detail {

// The 64-bit FNV-1a hash. Its results are stored, so it must never change.
class Fnv1a {
 public:
  // Mixes in `value` in one step, as if it were a byte.
  constexpr Fnv1a& mix(std::uint64_t value) {
    hash_ = (hash_ ^ value) * 0x100000001b3;
    return *this;
  }
  constexpr Fnv1a& add(std::string_view text) {
    for (const char c : text) mix(static_cast<unsigned char>(c));
    return *this;
  }
  [[nodiscard]] constexpr std::uint64_t value() const { return hash_; }

 private:
  std::uint64_t hash_ = 0xcbf29ce484222325;
};

}  // namespace sluice::detail
