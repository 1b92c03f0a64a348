// SPDX-License-Identifier: Apache-2.0
#include "binlog/charset.hpp"

#include <algorithm>

namespace sluice::mysql_cdc {

Charset::Charset(std::string name, std::uint32_t character_bytes_max, Convert convert)
    : name_(std::move(name)),
      character_bytes_max_(std::max(character_bytes_max, 1U)),
      convert_(std::move(convert)),
      copies_(name_.starts_with("utf8") || is_binary()) {}

std::size_t Charset::first_character_bytes(std::string_view bytes) const {
  if (character_bytes_max_ == 1 || bytes.size() == 1) return 1;
  const auto first = static_cast<std::uint8_t>(bytes[0]);
  const auto second = static_cast<std::uint8_t>(bytes[1]);
  const std::string_view name = name_;
  if (name == "ucs2" || name == "utf32") return character_bytes_max_;
  if (name.starts_with("utf16")) return ((name == "utf16le" ? second : first) & 0xFCU) == 0xD8 ? 4 : 2;
  if (first <= 0x80) return 1;
  if (name == "sjis" || name == "cp932") return first >= 0xA0 && first < 0xE0 ? 1 : 2;
  if (name == "ujis" || name == "eucjpms") return first == 0x8F ? 3 : 2;
  return name == "gb18030" && second >= '0' && second <= '9' ? 4 : 2;
}

void Charset::append_utf8(std::string_view bytes, std::string& out) {
  if (copies_) {
    out += bytes;
    return;
  }
  while (!bytes.empty()) {
    const std::string_view character = bytes.substr(0, first_character_bytes(bytes));
    std::string& known = character.size() == 1 ? single_bytes_[static_cast<std::uint8_t>(character[0])] : longer_[std::string(character)];
    if (known.empty()) known = convert_(character);
    for (const char c : known) out += c;
    bytes.remove_prefix(character.size());
  }
}

}  // namespace sluice::mysql_cdc
