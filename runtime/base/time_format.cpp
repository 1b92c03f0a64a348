// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/time_format.hpp"

#include <array>
#include <cstdint>

#include <fmt/format.h>

#include <sluice/time/rfc3339.hpp>

namespace sluice {

std::string format_rfc3339(TimestampUs time) {
  return us_to_rfc3339(time.value());
}

Result<TimestampUs> parse_rfc3339(std::string_view text) {
  const auto time = rfc3339_to_us(text);
  if (!time) {
    return fail(Errc::kInvalidArgument,
                fmt::format("`{}` is not a time; write it as RFC 3339 with an offset, as in 2026-03-01T12:30:00Z", text));
  }
  return TimestampUs{*time};
}

std::string format_span(std::chrono::milliseconds span) {
  using std::chrono::seconds;
  if (span < std::chrono::milliseconds{0}) return "-" + format_span(-span);
  if (span < seconds{1}) return fmt::format("{}ms", span.count());
  struct Unit {
    std::int64_t seconds;
    char name;
  };
  constexpr std::array<Unit, 4> kUnits{{{86'400, 'd'}, {3'600, 'h'}, {60, 'm'}, {1, 's'}}};
  const std::int64_t total = std::chrono::duration_cast<seconds>(span).count();
  for (std::size_t i = 0; i < kUnits.size(); ++i) {
    if (total < kUnits[i].seconds) continue;
    std::string out = fmt::format("{}{}", total / kUnits[i].seconds, kUnits[i].name);
    if (i + 1 < kUnits.size()) {
      const std::int64_t next = total % kUnits[i].seconds / kUnits[i + 1].seconds;
      if (next != 0) out += fmt::format(" {}{}", next, kUnits[i + 1].name);
    }
    return out;
  }
  return "0ms";
}

}  // namespace sluice
