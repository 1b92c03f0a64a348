// SPDX-License-Identifier: Apache-2.0
#include <sluice/values/bytes.hpp>

#include <algorithm>

namespace sluice::values {
namespace {

int hex_digit_value(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  const int lower = c | 0x20;
  return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

}  // namespace

bool decode_hex(std::string_view digits, std::string& out) {
  if (digits.size() % 2 != 0) return false;
  for (std::size_t at = 0; at < digits.size(); at += 2) {
    const int high = hex_digit_value(digits[at]);
    const int low = hex_digit_value(digits[at + 1]);
    if (high < 0 || low < 0) return false;
    out += static_cast<char>((high * 16) + low);
  }
  return true;
}

void append_hex(std::string_view bytes, std::string& out) {
  constexpr std::string_view kHexDigits = "0123456789abcdef";
  for (const char byte : bytes) {
    out += kHexDigits[static_cast<unsigned char>(byte) / 16];
    out += kHexDigits[static_cast<unsigned char>(byte) % 16];
  }
}

bool is_uuid(std::string_view text) {
  constexpr std::string_view kShape = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
  return std::ranges::equal(text, kShape, [](char c, char shape) { return shape == '-' ? c == '-' : hex_digit_value(c) >= 0; });
}

}  // namespace sluice::values
