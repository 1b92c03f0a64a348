// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/text.hpp"

#include <algorithm>
#include <cstdint>

#include <fmt/format.h>
#include <sluice/utf8.hpp>

#include "runtime/base/secret_masker.hpp"

namespace sluice {

namespace {

constexpr std::string_view kReplacement = "\xEF\xBF\xBD";  // U+FFFD

std::string escape_control(std::uint8_t byte) {
  switch (byte) {
    case '\n':
      return "\\n";
    case '\r':
      return "\\r";
    case '\t':
      return "\\t";
    default:
      return fmt::format("\\x{:02x}", byte);
  }
}

// C0, DEL, and the C1 controls U+0080..U+009F, which terminals obey as well.
bool is_control(std::string_view character) {
  const auto lead = static_cast<std::uint8_t>(character[0]);
  if (character.size() == 1) return lead < 0x20 || lead == 0x7F;
  return character.size() == 2 && lead == 0xC2 && static_cast<std::uint8_t>(character[1]) < 0xA0;
}

std::string cleaned(std::string_view raw, std::size_t bytes_max, bool was_cut) {
  std::string out;
  std::size_t fits = 0;  // length of `out` with which the cut mark still fits
  const std::size_t room = bytes_max > kCutMark.size() ? bytes_max - kCutMark.size() : 0;
  while (!raw.empty()) {
    const std::size_t size = utf8_character_bytes(raw);
    const std::string_view character = raw.substr(0, std::max<std::size_t>(size, 1));
    if (size == 0) {
      out += kReplacement;
    } else if (is_control(character)) {
      out += escape_control(static_cast<std::uint8_t>(character.back()));
    } else {
      out += character;
    }
    if (out.size() <= room) fits = out.size();
    if (out.size() > bytes_max) {
      was_cut = true;
      break;
    }
    raw.remove_prefix(character.size());
  }
  if (was_cut) {
    out.resize(fits);
    out += kCutMark;
  }
  return out;
}

}  // namespace

std::string mask_data(std::string_view raw, std::span<const std::string> secrets) {
  return SecretMasker(secrets).mask_data(raw);
}

std::string clean_text(std::string_view raw, std::size_t bytes_max) {
  return clean_text(raw, bytes_max, {});
}

std::string clean_text(std::string_view raw, std::size_t bytes_max, std::span<const std::string> secrets) {
  // A raw text of any length costs only as much as can be shown of it, plus room for what masking shortens.
  constexpr std::size_t kLookAhead = 4;
  const std::string_view head = raw.substr(0, bytes_max * kLookAhead);
  const bool was_cut = head.size() < raw.size();
  if (secrets.empty() || head.empty()) return cleaned(head, bytes_max, was_cut);
  return cleaned(SecretMasker(secrets).mask_message(head, was_cut), bytes_max, was_cut);
}

}  // namespace sluice
