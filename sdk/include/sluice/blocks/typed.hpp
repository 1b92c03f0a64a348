// SPDX-License-Identifier: Apache-2.0
// Typed cells hold a value in PostgreSQL's binary format. Each stands for the text cell that a change event has for that value.
#pragma once

#include <array>
#include <bit>

#include <sluice/blocks/block.hpp>

namespace sluice::blocks {

// Dates count days, and timestamps microseconds, from the year 2000. The smallest and the largest count are the infinities.
inline constexpr std::int64_t kEpochDaysSince1970 = 10'957;
inline constexpr std::int64_t kDayMicroseconds = 86'400'000'000;

// kText if the PostgreSQL type has no typed cells.
[[nodiscard]] Encoding encoding_of(std::uint32_t type_oid);

// The size of every value, or 0 if it varies.
[[nodiscard]] inline std::size_t fixed_size(Encoding encoding) {
  static constexpr std::array<std::uint8_t, 14> kSizes{0, 1, 2, 4, 8, 4, 8, 0, 4, 8, 8, 8, 16, 0};
  return kSizes[static_cast<std::size_t>(encoding)];
}

template <typename Number>
[[nodiscard]] Number read_big_endian(const char* bytes) {
  const auto load = [&](auto word) {
    std::memcpy(&word, bytes, sizeof word);
    return word;
  };
  if constexpr (sizeof(Number) == 2) {
    return std::bit_cast<Number>(__builtin_bswap16(load(std::uint16_t{})));
  } else if constexpr (sizeof(Number) == 4) {
    return std::bit_cast<Number>(__builtin_bswap32(load(std::uint32_t{})));
  } else {
    return std::bit_cast<Number>(__builtin_bswap64(load(std::uint64_t{})));
  }
}

// A value of kNumeric, which consists of groups of four decimal digits.
struct Numeric {
  enum class Sign : std::uint16_t { kPlus = 0, kMinus = 0x4000, kNan = 0xC000, kInfinity = 0xD000, kMinusInfinity = 0xF000 };
  static constexpr std::size_t kHeaderBytes = 8;

  explicit Numeric(std::string_view bytes)
      : count(read_big_endian<std::uint16_t>(bytes.data())),
        weight(read_big_endian<std::int16_t>(bytes.data() + 2)),
        sign(read_big_endian<Sign>(bytes.data() + 4)),
        scale(read_big_endian<std::uint16_t>(bytes.data() + 6)),
        groups(bytes.data() + kHeaderBytes) {}

  [[nodiscard]] bool is_finite() const { return sign == Sign::kPlus || sign == Sign::kMinus; }
  // The factor of 10,000 to this power.
  [[nodiscard]] unsigned group(int power) const {
    const int index = weight - power;
    return index >= 0 && index < count ? read_big_endian<std::uint16_t>(groups + (2 * index)) : 0U;
  }

  int count;
  int weight;  // the power of the first group
  Sign sign;
  int scale;  // the fraction digits of the text
  const char* groups;
};

// An upper bound on the value's size as JSON, or 0 if the bytes are malformed.
[[nodiscard]] std::size_t expansion_bound(Encoding encoding, std::string_view bytes);
// Whether a block can hold the bytes as a typed cell. They must be well-formed, and their bound at most six times their size.
[[nodiscard]] bool is_typed_cell(Encoding encoding, std::string_view bytes);

// These two require well-formed bytes. The result points into `buffer`, which only grows.
// The bare or quoted cell that the value stands for.
[[nodiscard]] Cell text_cell(Encoding encoding, std::string_view bytes, std::string& buffer);
// What PostgreSQL prints with ISO dates, the time zone UTC, exact floats and hexadecimal bytes.
[[nodiscard]] std::string_view postgres_text(Encoding encoding, std::string_view bytes, std::string& buffer);

}  // namespace sluice::blocks
