// SPDX-License-Identifier: Apache-2.0
#include <sluice/paging/json_response.hpp>

#include <charconv>
#include <initializer_list>

namespace sluice {
namespace {

constexpr std::size_t kUnicodeEscapeBytes = 6;
constexpr unsigned kHighSurrogates = 0xD800;
constexpr unsigned kLowSurrogates = 0xDC00;

bool starts_with_surrogate(std::string_view text, unsigned block) {
  if (!text.starts_with("\\u") || text.size() < kUnicodeEscapeBytes) return false;
  unsigned unit = 0;
  std::from_chars(text.data() + 2, text.data() + kUnicodeEscapeBytes, unit, 16);
  return (unit & 0xFC00U) == block;
}

// Appends the escape at the start of `text`, and returns the bytes consumed.
std::size_t append_repaired_escape(std::string_view text, std::string& out) {
  const bool is_high = starts_with_surrogate(text, kHighSurrogates);
  const bool is_pair = is_high && starts_with_surrogate(text.substr(kUnicodeEscapeBytes), kLowSurrogates);
  if (!is_pair && (is_high || starts_with_surrogate(text, kLowSurrogates))) {
    out += "\\ufffd";
    return kUnicodeEscapeBytes;
  }
  const std::string_view escape = text.substr(0, is_pair ? 2 * kUnicodeEscapeBytes : 2);
  out += escape;
  return escape.size();
}

std::string_view leading_non_finite(std::string_view text) {
  for (const std::string_view word : {"NaN", "Infinity", "-Infinity"}) {
    if (text.starts_with(word)) return word;
  }
  return {};
}

}  // namespace

std::string repair_json_values(std::string_view json) {
  std::string out(json.substr(0, json.find_first_of("[{\"")));
  json.remove_prefix(out.size());
  for (bool quoted = false; !json.empty();) {
    if (json.front() == '\\') {
      json.remove_prefix(append_repaired_escape(json, out));
    } else if (const std::string_view word = quoted ? "" : leading_non_finite(json); !word.empty()) {
      out.append("\"").append(word).append("\"");
      json.remove_prefix(word.size());
    } else {
      if (json.front() == '"') quoted = !quoted;
      out += json.front();
      json.remove_prefix(1);
    }
  }
  return out;
}

}  // namespace sluice
