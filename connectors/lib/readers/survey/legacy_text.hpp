// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <bitset>
#include <string>
#include <string_view>

namespace sluice::readers {

// Decides whether text that is not UTF-8 is clearly Windows-1252. Each byte must stand where a Western language puts it, and must not be
// a likely letter of another code page.
class WesternText {
 public:
  // Replaces `out` with the line in UTF-8. Returns false if the line raises a doubt.
  [[nodiscard]] bool decode(std::string_view line, std::string& out);
  // Whether the letters of all lines belong together.
  [[nodiscard]] bool is_clear() const;

 private:
  std::bitset<256> seen_;  // in lower case
};

}  // namespace sluice::readers
