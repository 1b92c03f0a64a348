// SPDX-License-Identifier: Apache-2.0
// Random typed cells for row blocks. `draw` returns 64 random bits.
#pragma once

#include <sluice/blocks/typed.hpp>

namespace sluice::blocks {

inline constexpr unsigned kTypedEncodings = static_cast<unsigned>(Encoding::kBytes);

inline std::string big_endian_bytes(std::uint64_t value, std::size_t size) {
  std::string bytes;
  for (; size > 0; --size) bytes += static_cast<char>(value >> (8 * (size - 1)));
  return bytes;
}

inline std::string random_numeric(auto& draw) {
  if (draw() % 16 == 0) return big_endian_bytes(std::array{0xC000U, 0xD000U, 0xF000U}[draw() % 3] << 16U, 8);
  const std::uint64_t groups = draw() % 4;
  const std::uint64_t size = draw() % 4 == 0 ? 10 : 3;
  std::string bytes = big_endian_bytes(groups, 2);
  bytes += big_endian_bytes(groups == 0 ? 0 : (draw() % (size + 2)) - 2, 2);
  bytes += big_endian_bytes(draw() % 2 * 0x4000, 2);
  bytes += big_endian_bytes(draw() % (size + 1), 2);
  for (std::uint64_t i = 0; i < groups; ++i) bytes += big_endian_bytes(1 + (draw() % 9999), 2);
  return bytes;
}

// The values have every magnitude, also beyond the range of PostgreSQL's type.
inline std::string random_typed_cell(Encoding encoding, auto&& draw) {
  if (encoding == Encoding::kNumeric) return random_numeric(draw);
  std::uint64_t bits = draw();
  if (encoding == Encoding::kUuid) return big_endian_bytes(bits, 8) + big_endian_bytes(draw(), 8);
  if (encoding == Encoding::kBytes) return big_endian_bytes(bits, 2 + (draw() % 7));
  const std::size_t size = fixed_size(encoding);
  bits >>= 64 - (8 * size);
  if (draw() % 4 > 0) bits >>= draw() % (8 * size);
  if (draw() % 4 == 0) bits -= bits % 1000;
  if (draw() % 4 == 0) bits = 0 - bits;
  if (draw() % 16 == 0) bits = (std::uint64_t{1} << ((8 * size) - 1)) - (draw() % 2);
  return big_endian_bytes(bits, size);
}

}  // namespace sluice::blocks
