// SPDX-License-Identifier: Apache-2.0
#include <sluice/json_document.hpp>

#include <cstring>

namespace sluice {
namespace {

// Returns the position of the first quote, backslash or control character from `at`, or the size of the text.
std::size_t skip_plain(std::string_view text, std::size_t at) {
  constexpr std::uint64_t kOnes = 0x0101010101010101;
  for (std::uint64_t word = 0; at + sizeof(word) <= text.size(); at += sizeof(word)) {
    std::memcpy(&word, text.data() + at, sizeof(word));
    // A subtraction borrows, and so sets the high bit, at the first byte that is smaller than its operand.
    const std::uint64_t borrows = (word - kOnes * ' ') | ((word ^ (kOnes * '"')) - kOnes) | ((word ^ (kOnes * '\\')) - kOnes);
    if ((borrows & ~word & (kOnes * 0x80)) != 0) break;
  }
  while (at < text.size() && text[at] != '"' && text[at] != '\\' && static_cast<unsigned char>(text[at]) >= ' ') ++at;
  return at;
}

}  // namespace

void append_json_string(std::string_view utf8, std::string& out) {
  constexpr std::string_view kWithShortEscape = "\"\\\b\f\n\r\t";
  constexpr std::string_view kShortEscapes = "\"\\bfnrt";
  out += '"';
  for (std::size_t at = 0;;) {
    const std::size_t stop = skip_plain(utf8, at);
    out += utf8.substr(at, stop - at);
    if (stop == utf8.size()) break;
    out += '\\';
    const auto byte = static_cast<unsigned char>(utf8[stop]);
    if (const std::size_t index = kWithShortEscape.find(utf8[stop]); index != std::string_view::npos) {
      out += kShortEscapes[index];
    } else {
      out.append(byte < 0x10 ? "u000" : "u001").push_back("0123456789abcdef"[byte & 15U]);
    }
    at = stop + 1;
  }
  out += '"';
}

}  // namespace sluice
