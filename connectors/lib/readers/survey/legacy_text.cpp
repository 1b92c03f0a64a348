// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/survey/legacy_text.hpp"

#include "connectors/lib/readers/plan/spellings.hpp"

namespace sluice::readers {
namespace {

bool is_among(char byte, std::string_view bytes) {
  return bytes.find(byte) != std::string_view::npos;
}

bool is_high_byte(char byte) {
  return static_cast<unsigned char>(byte) >= 0x80;
}

// The characters that differ from Latin-1. Mac Roman and the DOS code pages have letters here, which stand inside words.
std::string_view western_punctuation(char byte, char before, std::string_view rest) {
  const bool ends_word = is_ascii_letter(before);
  const bool starts_word = !rest.empty() && is_ascii_letter(rest.front());
  const bool is_inside = ends_word && starts_word && rest.front() >= 'a';
  const bool is_contraction = rest.size() < 2 || !is_ascii_letter(rest[1])
                                  ? starts_word && is_among(rest.front(), "stdm")
                                  : rest.starts_with("ll ") || rest.starts_with("re ") || rest.starts_with("ve ");
  switch (byte) {
    case '\x80':
      return starts_word ? "" : "€";
    case '\x91':
      return ends_word ? "" : "‘";
    case '\x92':
      return is_inside && !is_contraction ? "" : "’";
    case '\x93':
      return ends_word ? "" : "“";
    case '\x94':
      return starts_word ? "" : "”";
    case '\x96':
      return ends_word || starts_word ? "" : "–";
    case '\x97':
      return ends_word || starts_word ? "" : "—";
    default:
      return "";
  }
}

bool is_western_letter(char byte, char before, char after) {
  if (byte == '\xDF') return is_ascii_letter(before) || is_ascii_letter(after);  // ß
  const char lower = static_cast<char>(byte | ' ');
  if (lower != byte && before >= 'a' && before <= 'z') return false;
  if (!is_ascii_letter(before) && !is_ascii_letter(after)) return before == ' ' && after == ' ' && is_among(byte, "\xE0\xE9");
  const char next = static_cast<char>(after | ' ');
  if (lower == '\xF1') return is_among(next, "aeiou");                  // ñ, or the Polish ń
  if (lower == '\xE3' || lower == '\xF5') return is_among(next, "eo");  // ã and õ, or ă and ő
  return is_among(lower, "\xE0\xE1\xE2\xE4\xE5\xE6\xE7\xE8\xE9\xEA\xEB\xED\xEE\xEF\xF3\xF4\xF6\xF8\xFA\xFC");
}

}  // namespace

bool WesternText::decode(std::string_view line, std::string& out) {
  out.clear();
  for (std::size_t at = 0; at < line.size(); ++at) {
    const char byte = line[at];
    if (!is_high_byte(byte)) {
      out += byte;
      continue;
    }
    const auto code = static_cast<unsigned char>(byte);
    const char before = at > 0 ? line[at - 1] : ',';
    const char after = at + 1 < line.size() ? line[at + 1] : ',';
    // Two bytes may be one character of UTF-8 or of an Asian code page. Only çã, çõ, éé and ß after an umlaut are common.
    if (is_high_byte(after) && after != '\xDF' && byte != '\xE7' && byte != '\xE9') return false;
    if (code < 0xA0) {
      const std::string_view character = western_punctuation(byte, before, line.substr(at + 1));
      if (character.empty()) return false;
      out += character;
      continue;
    }
    const bool is_sign =
        is_among(byte, "\xA0\xA3\xA7\xA9\xAB\xAE\xB0\xBB") && !is_ascii_letter(before) && (!is_ascii_letter(after) || byte == '\xB0');
    if (code < 0xC0 ? !is_sign : !is_western_letter(byte, before, after)) return false;
    seen_.set(code | 0x20U);
    out += static_cast<char>(0xC0 | code >> 6);
    out += static_cast<char>(0x80 | (code & 0x3F));
  }
  return true;
}

bool WesternText::is_clear() const {
  // In Windows-1250, è ê ï are č ę ď, and æ ø are ć ř. They count only beside é, à or ç, and beside å.
  const bool is_romance = seen_[0xE9] || seen_[0xE0] || seen_[0xE7];
  return (is_romance || !(seen_[0xE8] || seen_[0xEA] || seen_[0xEF])) && (seen_[0xE5] || !(seen_[0xE6] || seen_[0xF8]));
}

}  // namespace sluice::readers
