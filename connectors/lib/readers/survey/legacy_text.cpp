// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/survey/legacy_text.hpp"

#include <sluice/utf8.hpp>

#include "connectors/lib/readers/plan/spellings.hpp"

namespace sluice::readers {
namespace {

// Central European and Turkish text shares most of its accented letters with Western text, so the few others must weigh more.
constexpr std::int64_t kRivalLetterVotes = 20;
// The characters from 0x80, which differ from Latin-1.
constexpr std::array<std::string_view, 32> kWindowsCharacters{"€", "",  "‚", "ƒ", "„", "…", "†", "‡", "ˆ", "‰", "Š",
                                                              "‹", "Œ", "",  "Ž", "",  "",  "‘", "’", "“", "”", "•",
                                                              "–", "—", "˜", "™", "š", "›", "œ", "",  "ž", "Ÿ"};

bool is_among(char byte, std::string_view bytes) {
  return bytes.find(byte) != std::string_view::npos;
}

bool is_high_byte(char byte) {
  return static_cast<unsigned char>(byte) >= 0x80;
}

// Mac Roman and the DOS code pages have letters here, which stand inside words.
bool is_western_punctuation(char byte, char before, std::string_view rest) {
  const bool ends_word = is_ascii_letter(before);
  const bool starts_word = !rest.empty() && is_ascii_letter(rest.front());
  const bool is_contraction = rest.size() < 2 || !is_ascii_letter(rest[1])
                                  ? starts_word && is_among(rest.front(), "stdm")
                                  : rest.starts_with("ll ") || rest.starts_with("re ") || rest.starts_with("ve ");
  if (byte == '\x92') return !ends_word || !starts_word || rest.front() < 'a' || is_contraction;
  if (is_among(byte, "\x80\x94")) return !starts_word;
  if (is_among(byte, "\x91\x93\xB0")) return !ends_word;
  return is_among(byte, "\x96\x97\xA0\xA3\xA7\xA9\xAB\xAE\xBB") && !ends_word && !starts_word;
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

std::int64_t vote_of(char byte, char before, std::string_view rest) {
  const char after = rest.empty() ? ',' : rest.front();
  // Two bytes may be one character of an Asian code page, or letters of another alphabet. Only çã, çõ, éé and öß are common.
  if (is_high_byte(after) && after != '\xDF' && byte != '\xE7' && byte != '\xE9') return -2;
  const bool is_letter = static_cast<unsigned char>(byte) >= 0xC0 && byte != '\xD7' && byte != '\xF7';
  if (is_letter ? is_western_letter(byte, before, after) : is_western_punctuation(byte, before, rest)) return 1;
  const bool is_in_word = is_ascii_letter(before) || is_ascii_letter(after);
  const bool is_rival =
      is_letter || is_among(byte, "\x8C\x8F\x9C\x9F\xA3\xA5\xAF\xB1\xB6\xB9\xBA\xBF") || (byte == '\xB3' && before != 'm');
  if (is_rival && is_in_word) return -kRivalLetterVotes;
  // Quotes and units, as in „m²“, say nothing.
  const bool is_sign = is_among(byte, "\x84\x85\x93\x95\x99\xB1\xB2\xB3\xB4\xB5\xB7\xBD\xD7\xD8");
  return is_sign && !(is_ascii_letter(before) && is_ascii_letter(after)) ? 0 : -1;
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
    // The line mixes UTF-8 with other text.
    if ((code == 0xC2 || code == 0xC3 || code == 0xE2) && utf8_character_bytes(line.substr(at)) > 0) return false;
    const std::int64_t vote = vote_of(byte, at > 0 ? line[at - 1] : ',', line.substr(at + 1));
    votes_ += vote;
    if (vote > 0 && code >= 0xC0) ++letters_[code & 0x1FU];
    if (code >= 0xA0) {
      out += static_cast<char>(0xC0 | code >> 6);
      out += static_cast<char>(0x80 | (code & 0x3F));
    } else if (const std::string_view character = kWindowsCharacters[code - 0x80]; !character.empty()) {
      out += character;
    } else {
      return false;
    }
  }
  return true;
}

bool WesternText::is_clear() const {
  const auto count = [&](std::string_view letters) {
    std::int64_t sum = 0;
    for (const unsigned char letter : letters) sum += letters_[letter & 0x1FU];
    return sum;
  };
  // In Windows-1250, è ê ï are č ę ď, and æ ø are ć ř. They are Western only beside é, à or ç, and beside å.
  const std::int64_t rivals = (count("\xE9\xE0\xE7") > 0 ? 0 : count("\xE8\xEA\xEF")) + (count("\xE5") > 0 ? 0 : count("\xE6\xF8"));
  return votes_ > rivals * kRivalLetterVotes;
}

}  // namespace sluice::readers
