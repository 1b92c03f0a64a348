// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <unordered_map>

namespace sluice::mysql_cdc {

// Converts text of one character set to UTF-8. It asks the server once for each character, so the result equals that of a SELECT.
class Charset {
 public:
  using Convert = std::function<std::string(std::string_view character)>;

  Charset(std::string name, std::uint32_t character_bytes_max, Convert convert);

  void append_utf8(std::string_view bytes, std::string& out);
  [[nodiscard]] bool is_binary() const { return name_ == "binary"; }
  [[nodiscard]] std::uint32_t character_bytes_max() const { return character_bytes_max_; }

 private:
  [[nodiscard]] std::size_t first_character_bytes(std::string_view bytes) const;

  std::string name_;
  std::uint32_t character_bytes_max_;
  Convert convert_;
  bool copies_;
  std::array<std::string, 256> single_bytes_;
  std::unordered_map<std::string, std::string> longer_;
};

// Finds the character set of a collation id. Throws Undecodable if there is none.
using CharsetLookup = std::function<Charset&(std::uint64_t collation)>;

}  // namespace sluice::mysql_cdc
