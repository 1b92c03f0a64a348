// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace sluice::mysql_cdc {

// The input is not what the binary log's format allows, or uses a feature that the decoder lacks.
class Undecodable : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// Reads the fields of an event. Every function throws Undecodable at the end of the input.
class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] std::string_view rest() const { return rest_; }
  [[nodiscard]] bool empty() const { return rest_.empty(); }

  std::string_view take(std::uint64_t count) {
    if (count > rest_.size()) throw Undecodable("it is truncated");
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
  }
  std::uint8_t byte() { return static_cast<std::uint8_t>(take(1).front()); }
  std::uint64_t little(std::size_t count) {
    const std::string_view bytes = take(count);
    std::uint64_t value = 0;
    for (std::size_t i = count; i > 0; --i) value = (value << 8U) | static_cast<std::uint8_t>(bytes[i - 1]);
    return value;
  }
  // `count` is 1 to 8.
  std::int64_t little_signed(std::size_t count) {
    const std::uint64_t sign = std::uint64_t{1} << ((8 * count) - 1);
    return static_cast<std::int64_t>((little(count) ^ sign) - sign);
  }
  std::uint64_t big(std::size_t count) {
    std::uint64_t value = 0;
    for (const char c : take(count)) value = (value << 8U) | static_cast<std::uint8_t>(c);
    return value;
  }
  // The client protocol's length-encoded integer.
  std::uint64_t packed() {
    const std::uint8_t first = byte();
    return first < 0xFC ? first : little(first == 0xFC ? 2 : first == 0xFD ? 3 : 8);
  }

 private:
  std::string_view rest_;
};

inline void append_little(std::uint64_t value, std::size_t count, std::string& out) {
  for (std::size_t i = 0; i < count; ++i) out += static_cast<char>(value >> (8 * i));
}

// The lowest bit of each byte comes first.
[[nodiscard]] inline bool bit_at(std::string_view bitmap, std::size_t index) {
  return (static_cast<std::uint8_t>(bitmap[index / 8]) & (1U << (index % 8))) != 0;
}

template <typename Number = std::uint64_t>
[[nodiscard]] std::optional<Number> parse_number(std::string_view text) {
  Number value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(value) : std::nullopt;
}

// Removes and returns the text before the first `separator`.
inline std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(part.size() + (part.size() < text.size() ? 1 : 0));
  return part;
}

}  // namespace sluice::mysql_cdc
