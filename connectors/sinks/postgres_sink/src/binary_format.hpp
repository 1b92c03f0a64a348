// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace sluice::postgres {

struct BinaryType {
  std::uint32_t base = 0;     // the built-in type with the same binary format; for an array, that of its elements
  std::uint32_t element = 0;  // of an array, otherwise 0
};

// Appends an integer in network byte order.
void append_big_endian(std::int64_t value, unsigned bytes, std::string& out);

// Appends the size and the binary format of the value that the server would read from `text`, in a session whose time zone is UTC.
// Returns false for an unknown type, and for a spelling that only the server can read or reject. It may then have appended some bytes.
[[nodiscard]] bool append_binary_value(BinaryType type, std::string_view text, std::string& out);

}  // namespace sluice::postgres
