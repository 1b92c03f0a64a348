// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace sluice::cdc {

// FNV-1a over a sequence of fields. The values are stored, so the algorithm must not change.
class Fingerprint {
 public:
  Fingerprint& add(std::string_view field) {
    constexpr std::uint64_t kPrime = 0x100000001b3;
    for (const char c : field) value_ = (value_ ^ static_cast<unsigned char>(c)) * kPrime;
    value_ = (value_ ^ 0xFFU) * kPrime;  // a separator that UTF-8 never contains
    return *this;
  }
  Fingerprint& add(std::int64_t field) { return add(std::to_string(field)); }
  // 53 bits, which every JSON reader keeps exactly.
  [[nodiscard]] std::uint64_t value() const { return value_ >> 11U; }

 private:
  std::uint64_t value_ = 0xcbf29ce484222325;
};

}  // namespace sluice::cdc
