// SPDX-License-Identifier: Apache-2.0
#include <sluice/utf8.hpp>

#include <cstddef>
#include <cstdint>
#include <cstring>

namespace sluice {

// Table 3-7 of the Unicode standard.
std::size_t utf8_character_bytes(std::string_view text) {
  const auto* at = reinterpret_cast<const unsigned char*>(text.data());
  const unsigned char lead = at[0];
  if (lead < 0x80) return 1;
  const std::size_t bytes = lead >= 0xF0 ? 4 : lead >= 0xE0 ? 3 : 2;
  if (lead < 0xC2 || lead > 0xF4 || text.size() < bytes) return 0;
  unsigned char lowest = 0x80;
  unsigned char highest = 0xBF;
  if (lead == 0xE0) lowest = 0xA0;
  if (lead == 0xED) highest = 0x9F;
  if (lead == 0xF0) lowest = 0x90;
  if (lead == 0xF4) highest = 0x8F;
  if (at[1] < lowest || at[1] > highest) return 0;
  for (std::size_t i = 2; i < bytes; ++i) {
    if ((at[i] & 0xC0) != 0x80) return 0;
  }
  return bytes;
}

namespace {

bool is_ascii(std::string_view bytes) {
  std::uint64_t seen = 0;
  std::uint64_t word = 0;
  if (bytes.size() < sizeof(word)) {
    for (const char byte : bytes) seen |= static_cast<unsigned char>(byte);
  } else {
    // The last word may overlap the one before it.
    std::memcpy(&seen, bytes.data() + bytes.size() - sizeof(word), sizeof(word));
    for (std::size_t at = 0; at + sizeof(word) < bytes.size(); at += sizeof(word)) {
      std::memcpy(&word, bytes.data() + at, sizeof(word));
      seen |= word;
    }
  }
  return (seen & 0x8080808080808080ULL) == 0;
}

}  // namespace

bool is_utf8(std::string_view bytes) {
  if (is_ascii(bytes)) return true;
  while (!bytes.empty()) {
    std::uint64_t word = 0;
    if (bytes.size() >= sizeof(word)) {
      std::memcpy(&word, bytes.data(), sizeof(word));
      if ((word & 0x8080808080808080ULL) == 0) {
        bytes.remove_prefix(sizeof(word));
        continue;
      }
    }
    const std::size_t taken = utf8_character_bytes(bytes);
    if (taken == 0) return false;
    bytes.remove_prefix(taken);
  }
  return true;
}

std::string as_valid_utf8(std::string_view text) {
  std::string valid;
  while (!text.empty()) {
    const std::size_t size = utf8_character_bytes(text);
    valid += size == 0 ? "\xEF\xBF\xBD" : text.substr(0, size);
    text.remove_prefix(size == 0 ? 1 : size);
  }
  return valid;
}

}  // namespace sluice
