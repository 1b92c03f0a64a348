// SPDX-License-Identifier: Apache-2.0
#include <sluice/json_document.hpp>

#include "json_plain.hpp"

namespace sluice {
void append_json_string(std::string_view utf8, std::string& out) {
  constexpr std::string_view kWithShortEscape = "\"\\\b\f\n\r\t";
  constexpr std::string_view kShortEscapes = "\"\\bfnrt";
  out += '"';
  for (std::size_t at = 0;;) {
    const std::size_t stop = detail::skip_plain_json(utf8, at);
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
