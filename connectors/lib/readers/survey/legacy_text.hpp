// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace sluice::readers {

// Decides whether text that is not UTF-8 is Windows-1252. Its bytes vote: those that stand where a Western language puts them must
// outweigh the others.
class WesternText {
 public:
  // Replaces `out` with the line in UTF-8. Returns false if the line cannot be Windows-1252.
  [[nodiscard]] bool decode(std::string_view line, std::string& out);
  [[nodiscard]] bool is_clear() const;

 private:
  std::int64_t votes_ = 0;
  std::array<std::int64_t, 32> letters_ = {};  // the number of each Western letter from 0xE0, in either case
};

}  // namespace sluice::readers
