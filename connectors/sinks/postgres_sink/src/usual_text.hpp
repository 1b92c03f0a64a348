// SPDX-License-Identifier: Apache-2.0
// Fast parsers for the spellings that nearly all values have. The server and <sluice/values> read these alike.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace sluice::postgres {

// The digits on each side of the point. False unless the text is a JSON number without an exponent.
struct UsualNumber {
  int whole = 0;
  int fraction = 0;

  explicit operator bool() const { return whole > 0; }
};
[[nodiscard]] UsualNumber measure_usual_number(std::string_view text);

struct UsualMoment {
  std::int64_t microseconds = 0;  // since 1970 in UTC
  int fraction = 0;               // digits
  bool has_clock = false;
  bool is_shifted = false;  // the offset is not zero
};
// Reads YYYY-MM-DD, optionally with HH:MM:SS, up to six fraction digits, and Z, +HH or +HH:MM.
[[nodiscard]] std::optional<UsualMoment> parse_usual_moment(std::string_view text);

}  // namespace sluice::postgres
