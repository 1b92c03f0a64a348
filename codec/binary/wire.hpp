// SPDX-License-Identifier: Apache-2.0
// Zigzag varints, which Avro and the registry's Protobuf framing share. Reading throws FormatError.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "codec/value/schema.hpp"

namespace sluice::format {

// Removes `count` bytes from the front of `input`.
[[nodiscard]] inline std::string_view take_bytes(std::string_view& input, std::int64_t count) {
  if (count < 0 || count > std::ssize(input)) throw FormatError("the payload is truncated, or was written with another schema");
  const std::string_view taken = input.substr(0, static_cast<std::size_t>(count));
  input.remove_prefix(taken.size());
  return taken;
}

[[nodiscard]] inline std::int64_t take_zigzag(std::string_view& input) {
  std::uint64_t bits = 0;
  for (unsigned shift = 0;; shift += 7) {
    const std::uint64_t byte = static_cast<unsigned char>(take_bytes(input, 1).front());
    if (shift == 63 && byte > 1) throw FormatError("an integer has more than 64 bits");
    bits |= (byte & 0x7F) << shift;
    if (byte < 0x80) return static_cast<std::int64_t>(bits >> 1) ^ -static_cast<std::int64_t>(bits & 1);
  }
}

inline void append_zigzag(std::int64_t number, std::string& out) {
  std::uint64_t bits = static_cast<std::uint64_t>(number) << 1 ^ static_cast<std::uint64_t>(number >> 63);
  for (; bits >= 0x80; bits >>= 7) out += static_cast<char>(bits | 0x80);
  out += static_cast<char>(bits);
}

}  // namespace sluice::format
